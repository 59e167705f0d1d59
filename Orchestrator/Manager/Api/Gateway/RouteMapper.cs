using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Gateway;

internal static class RouteMapper
{
    public static IEnumerable<RouteDto> Write(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var routes = HttpServices.RoutesOf(state, service);
        if (routes.IsEmpty)
            return [];
        var health = new RouteHealth(state, service, now);
        return routes.Select(route =>
        {
            var problem = health.OfBackend(route) ?? (health.OfCertificate(route) is { IsServed: false } certificate
                ? certificate
                : null);
            return new RouteDto
            {
                Host = route.Host,
                Path = route.Path.Length == 0 ? "/" : route.Path,
                Url = GatewayOptions.UrlOf(route, GatewayOptions.Tls.Of(service.Spec)),
                ServiceId = service.Id.Value,
                Service = service.Spec.Name,
                Ports = health.PortsOf(route),
                RedirectTo = route.RedirectTo.Length == 0 ? null : route.RedirectTo,
                Tls = route.Tls switch
                {
                    CertificateSource.None => "off",
                    CertificateSource.Acme => "acme",
                    CertificateSource.Internal => "internal",
                    CertificateSource.Secret => "secret",
                },
                ReadyTasks = health.ReadyTasksOf(route),
                Status = problem?.Status
                    ?? (route.RedirectTo.Length == 0 && state.IsIdle(service) ? RouteDto.Idle : RouteDto.Ready),
                Message = problem is null ? null : $"{problem.Cause}: {problem.Remedy}",
            };
        });
    }
}
