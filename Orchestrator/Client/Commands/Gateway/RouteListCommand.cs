using System.Globalization;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Gateway;

internal static class RouteListCommand
{
    public static CliCommand Build() => new("route ls", "List the domains and redirects of services.", RunAsync)
    {
        Examples = ["swarmnet route ls", "swarmnet route ls --format '{{.URL}} {{.Message}}' shop"],
        Usage = ArgumentSyntax.Optional("[SERVICE]"),
        Completes = ServiceClient.Kind,
        Flags = [Flag.Format("table, json, or a template like '{{.Host}}'"), Flag.Quiet("Only print URLs")],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var routes = await cli.Api.ListRoutesAsync(cli.Arguments.ElementAtOrDefault(0), diagnose: false, ct);
        foreach (var route in routes.Where(route => route.Message is not null))
            route.Message = cli.Hints.Apply(route.Message!);
        new ListView<RouteDto>(Columns()).Write(cli, routes, route => route.Url);
    }

    private static Column<RouteDto>[] Columns() =>
    [
        new("Host", "HOST", route => route.Host),
        new("Path", "PATH", route => route.Path),
        new("Service", "SERVICE", route => route.Service),
        new("Port", "PORT", route => string.Join(", ", route.Ports)),
        new("TLS", "TLS", route => route.Tls),
        new("Ready", "READY", route =>
            route.RedirectTo is null ? route.ReadyTasks.ToString(CultureInfo.InvariantCulture) : ""),
        new("Status", "STATUS", route =>
            route is { Status: RouteDto.Ready, RedirectTo: { } host } ? $"redirects to {host}" : route.Status),
        new("URL", "URL", route => route.Url, IsShown: false),
        new("RedirectTo", "REDIRECT TO", route => route.RedirectTo ?? "", IsShown: false),
        new("Message", "MESSAGE", route => route.Message ?? "", IsShown: false),
    ];
}
