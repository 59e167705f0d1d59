using System.CommandLine;
using System.Globalization;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Client.Commands.Gateway;

internal sealed record PlacementEdit(uint? HttpPort, uint? HttpsPort, string[] Added, string[] Removed)
{
    public bool IsEmpty => this is { HttpPort: null, HttpsPort: null, Added: [], Removed: [] };

    public static Option[] Flags() =>
    [
        Flag.Text("--http-port", "Port of the nodes for HTTP (initially 80)", "port"),
        Flag.Text("--https-port", "Port of the nodes for HTTPS (initially 443)", "port"),
        Flag.List("--constraint-add", "Serve domains only on nodes that meet this constraint", "constraint"),
        Flag.List("--constraint-rm", "Remove a constraint on the gateway's nodes", "constraint"),
    ];

    public static PlacementEdit Of(Invocation cli) => new(
        Port(cli, "--http-port"), Port(cli, "--https-port"),
        [.. cli.List("--constraint-add")], [.. cli.List("--constraint-rm")]);

    public GatewaySettingsDto Apply(GatewaySettingsDto settings)
    {
        if (IsEmpty)
            return settings;
        var constraints = settings.Constraints?.ToList() ?? [];
        foreach (var removed in Removed)
            if (constraints.RemoveAll(text => Constraint.Canonicalize(text) == Constraint.Canonicalize(removed)) == 0)
                throw new CliException(
                    ExitCode.NotFound, $"--constraint-rm: {removed} is not in the list", null,
                    "See: swarmnet gateway inspect");
        return settings with { HttpPort = HttpPort, HttpsPort = HttpsPort, Constraints = [.. constraints, .. Added] };
    }

    private static uint? Port(Invocation cli, string flag)
    {
        if (cli.Text(flag) is not { } text)
            return null;
        return ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? port
            : throw CliException.Usage($"{flag}: '{text}' is not a port from 1 to {ushort.MaxValue}");
    }
}
