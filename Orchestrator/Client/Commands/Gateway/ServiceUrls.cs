using Orchestrator.Client.Transport;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Gateway;

/// <summary>The URLs of services, in lists and at the end of a deployment.</summary>
internal static class ServiceUrls
{
    private const int MaxInColumn = 3;
    private const int MaxLines = 20;

    /// <summary>Nodes need about 2 s to report the port of a running task that has just got a domain.</summary>
    private const int MaxPolls = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public static string[] Of(ServiceSpecDto spec) =>
    [
        .. GatewayOptions.Domains.Read(spec.Labels)
            .Select(route => GatewayOptions.UrlOf(route, GatewayOptions.Tls.Read(spec.Labels))),
    ];

    public static string Column(ServiceSpecDto spec, bool inFull) => Of(spec) switch
    {
        { Length: > MaxInColumn } urls when !inFull =>
            $"{string.Join(", ", urls[..MaxInColumn])} and {urls.Length - MaxInColumn} more",
        var urls => string.Join(", ", urls),
    };

    /// <summary>Prints the URLs on standard error, with the reason for each that does not work yet.</summary>
    /// <param name="service">the name or id of the only spec's service; null if all specs have names</param>
    public static async Task ReportAsync(
        Invocation run, IEnumerable<ServiceSpecDto> specs, string? service, CancellationToken ct)
    {
        string[] urls = [.. specs.SelectMany(Of)];
        if (urls.Length == 0 || run.IsOn("--quiet"))
            return;
        var routes = (run.IsOn("--detach") ? [] : await StatusAsync(run, urls, service, ct)).ToLookup(one => one.Url);
        foreach (var url in urls.Take(MaxLines))
            run.Error.WriteLine(routes[url].FirstOrDefault() is { Message: { } message } route
                ? run.Hints.Apply($"URL: {url} ({route.Status}: {message})")
                : $"URL: {url}");
        if (urls.Length > MaxLines)
            run.Error.WriteLine($"and {urls.Length - MaxLines} more: see swarmnet route ls");
        if (urls.SelectMany(url => routes[url]).Any(route => route.Tls == "internal"))
            run.Error.WriteLine("Clients must trust the internal CA: see swarmnet certificate ca");
    }

    /// <returns>nothing after an error: the deployment has succeeded, even if the caller may not read routes</returns>
    private static async Task<IReadOnlyList<RouteDto>> StatusAsync(
        Invocation run, string[] urls, string? service, CancellationToken ct)
    {
        IReadOnlyList<RouteDto> routes = [];
        var polls = 0;
        await new Poller(run.Context.Clock, PollInterval).UntilAsync(async () =>
        {
            try
            {
                routes = await run.Api.ListRoutesAsync(service, ct);
            }
            catch (CliException)
            {
                routes = [];
            }
            return ++polls == MaxPolls
                || !routes.Any(route => route.Status == RouteDto.PortUnknown && urls.Contains(route.Url));
        }, ct);
        return routes;
    }
}
