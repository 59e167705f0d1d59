using Orchestrator.Api.Contracts;
using Orchestrator.Model.Options;

namespace Orchestrator.Cli.Commands.Routes;

/// <summary>The URLs of services, in lists and at the end of a deployment.</summary>
internal static class ServiceUrls
{
    private const int MaxInColumn = 3;
    private const int MaxLines = 20;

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
        var routes = (run.IsOn("--detach") ? [] : await TryListAsync(run, service, ct)).ToLookup(route => route.Url);
        foreach (var url in urls.Take(MaxLines))
            run.Error.WriteLine(routes[url].FirstOrDefault() is { Message: { } message } route
                ? run.Hints.Apply($"URL: {url} ({route.Status}: {message})")
                : $"URL: {url}");
        if (urls.Length > MaxLines)
            run.Error.WriteLine(run.Hints.Apply($"and {urls.Length - MaxLines} more: see swarmnet route ls"));
    }

    /// <summary>The deployment has succeeded, even if the caller may not read routes.</summary>
    private static async Task<IReadOnlyList<RouteDto>> TryListAsync(
        Invocation run, string? service, CancellationToken ct)
    {
        try
        {
            return await run.Api.ListRoutesAsync(service, ct);
        }
        catch (CliException)
        {
            return [];
        }
    }
}
