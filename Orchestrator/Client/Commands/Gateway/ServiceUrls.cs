using Orchestrator.Client.Transport;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Gateway;

internal static class ServiceUrls
{
    private const int MaxInColumn = 3;
    private const int MaxLines = 20;

    /// <summary>Nodes need about 2 s to report the port of a running task that has just got a domain.</summary>
    private static readonly TimeSpan PollLimit = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public static string[] Of(ServiceSpecDto spec) =>
    [
        .. GatewayOptions.Domains.Read(spec.Labels)
            .Select(route => GatewayOptions.UrlOf(route, GatewayOptions.Tls.Read(spec.Labels))),
    ];

    public static string[] Of(ServiceDto service) => service.Urls?.ToArray() ?? Of(service.Spec);

    public static string Column(ServiceDto service, bool inFull) => Of(service) switch
    {
        { Length: > MaxInColumn } urls when !inFull =>
            $"{string.Join(", ", urls[..MaxInColumn])} and {urls.Length - MaxInColumn} more",
        var urls => string.Join(", ", urls),
    };

    /// <summary>Prints the URLs on standard error, with the reason for each that does not work yet.</summary>
    /// <param name="service">the service's name or ID if there is one spec; null to use the name in each spec</param>
    public static async Task ReportAsync(
        Invocation cli, IEnumerable<ServiceSpecDto> specs, string? service, CancellationToken ct)
    {
        ServiceSpecDto[] sites = [.. specs.Where(spec => Of(spec).Length > 0)];
        var lists = await Task.WhenAll(
            sites.Take(MaxLines).Select(spec => RoutesAsync(cli, spec, service ?? spec.Name!, ct)));
        RouteDto[] routes = [.. lists.SelectMany(list => list)];
        if (!cli.IsOn("--quiet"))
            WriteUrls(cli, routes, sites.Sum(spec => Of(spec).Length));
        else if (!cli.IsOn("--detach"))
            foreach (var route in routes.Where(NeedsCorrection).Take(MaxLines))
                cli.Error.WriteLine(cli.Hints.Apply($"Warning: {route.Url} ({route.Status}: {route.Message})"));
        var warnings = routes.Where(IsNodeProblem).Select(route => route.Message)
            .Concat(routes.SelectMany(route => route.Warnings ?? []));
        foreach (var warning in warnings.Distinct().Take(MaxLines))
            cli.Error.WriteLine(cli.Hints.Apply($"Warning: {warning}"));
    }

    private static void WriteUrls(Invocation cli, RouteDto[] routes, int total)
    {
        // Without waiting, tasks and certificates are not expected to be ready.
        var hasWaited = !cli.IsOn("--detach");
        foreach (var route in routes.Where(route => route.RedirectTo is null).Take(MaxLines))
        {
            if (IsNodeProblem(route))
                cli.Error.WriteLine($"URL: {route.Url} ({route.Status})");
            else if (hasWaited && route.Message is not null)
                cli.Error.WriteLine(cli.Hints.Apply($"URL: {route.Url} ({route.Status}: {route.Message})"));
            else
                cli.Error.WriteLine($"URL: {route.Url}");
        }
        if (total > MaxLines)
            cli.Error.WriteLine(cli.Hints.Apply($"and {total - MaxLines} more: see swarmnet route ls"));
        if (hasWaited && routes.Any(route => route.Tls == "internal"))
            cli.Error.WriteLine("Clients must trust the internal CA: see swarmnet certificate ca");
    }

    private static bool NeedsCorrection(RouteDto route) => route.Status
        is RouteDto.PortUnknown or RouteDto.PortAmbiguous or RouteDto.WrongPort or RouteDto.CertificateFailed
        or RouteDto.AuthenticationUnavailable;

    private static bool IsNodeProblem(RouteDto route) => route.Status is RouteDto.NotServed or RouteDto.PartlyServed;

    /// <returns>the routes in the spec's order. An API error yields bare URLs, as the deployment succeeded</returns>
    private static async Task<RouteDto[]> RoutesAsync(
        Invocation cli, ServiceSpecDto spec, string service, CancellationToken ct)
    {
        try
        {
            var routes = await cli.Api.ListRoutesAsync(service, diagnose: true, ct);
            if (!cli.IsOn("--detach") && routes.Any(item => item.Status == RouteDto.PortUnknown))
            {
                await new Poller(cli.Context.Clock, PollInterval) { Limit = PollLimit }.UntilAsync(async () =>
                    (await cli.Api.ListRoutesAsync(service, diagnose: false, ct))
                        .All(item => item.Status != RouteDto.PortUnknown), ct);
                routes = await cli.Api.ListRoutesAsync(service, diagnose: true, ct);
            }
            var names = GatewayOptions.Domains.Read(spec.Labels).Select(GatewayOptions.NameOf).ToList();
            return [.. routes.OrderBy(route => names.IndexOf(route.Host + route.Path.TrimEnd('/')))];
        }
        catch (CliException)
        {
            return [.. Of(spec).Select(url => new RouteDto { Url = url })];
        }
    }
}
