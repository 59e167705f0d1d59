using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Gateway;

internal static class RouteMapper
{
    /// <inheritdoc cref="ServiceDto.Urls"/>
    public static string[]? UrlsWithPorts(StateSnapshot state, Service service) =>
        GatewayOptions.Domains.IsSet(service.Spec)
        && GatewayPorts.PlacementOf(state) is { HasDefaultPorts: false } gateway
            ? [.. GatewayOptions.Domains.Of(service.Spec).Select(route => UrlOf(service, route, gateway))]
            : null;

    /// <param name="warnings">by host; null if they were not requested</param>
    public static IEnumerable<RouteDto> ToDto(
        StateSnapshot state, Service service, GatewayHealth gateway, ILookup<string, string>? warnings,
        DateTimeOffset now)
    {
        var routes = HttpServices.RoutesOf(state, service);
        if (routes.IsEmpty)
            return [];
        var health = new RouteHealth(state, service, now);
        return routes.Select(route =>
        {
            var gatewayProblem = gateway.Of(route);
            // The first problem that breaks the route wins. Any other problem of the gateway becomes a warning then.
            var problem = new[] { gatewayProblem, health.OfBackend(route), health.OfCertificate(route) }
                .FirstOrDefault(found => found is { IsServed: false }) ?? gatewayProblem;
            string[] extraWarnings =
                gatewayProblem is not null && gatewayProblem != problem ? [gatewayProblem.Message] : [];
            return new RouteDto
            {
                Host = route.Host,
                Path = route.Path.Length == 0 ? "/" : route.Path,
                Url = UrlOf(service, route, gateway.Placement),
                ServiceId = service.Id.Value,
                Service = service.Spec.Name,
                Ports = health.PortsOf(route),
                RedirectTo = Wire.OrNull(route.RedirectTo),
                Tls = route.Tls == CertificateSource.None ? "off" : Wire.Name(route.Tls),
                ReadyTasks = health.ReadyTasksOf(route),
                Status = problem?.Status
                    ?? (route.RedirectTo.Length == 0 && state.IsIdle(service) ? RouteDto.Idle : RouteDto.Ready),
                Message = problem?.Message,
                Warnings = warnings is null ? null : [.. extraWarnings, .. warnings[route.Host]],
            };
        });
    }

    private static string UrlOf(Service service, HttpRoute route, GatewayPlacement gateway)
    {
        var url = GatewayOptions.UrlOf(route, GatewayOptions.Tls.Of(service.Spec));
        var isHttps = url.StartsWith("https:", StringComparison.Ordinal);
        return url.Insert(url.Length - route.Path.Length, gateway.UrlPort(isHttps));
    }
}
