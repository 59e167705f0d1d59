using System.CommandLine;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Plugins;

/// <summary><c>plugin ls --engine</c>, from the descriptions that the nodes have reported.</summary>
internal static class EnginePluginList
{
    public const string FlagName = "--engine";

    public static Option CreateFlag() =>
        Flag.Switch(FlagName, "List the volume and log drivers of each node's Docker engine instead");

    public static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        Driver[] drivers =
        [
            .. (await cli.Api.ListNodesAsync(null, ct)).OrderBy(NameSearch.NameOf, NaturalOrder.Instance)
                .SelectMany(node => (node.Description.Engine.Plugins ?? [])
                    .Where(plugin => plugin.Type is "Volume" or "Log")
                    .Select(plugin => new Driver(NameSearch.NameOf(node), plugin.Type!, plugin.Name ?? ""))),
        ];
        var isQuiet = cli.IsOn("--quiet");
        new ListView<Driver>(
            [
                new("Node", "NODE", driver => driver.Node),
                new("Type", "TYPE", driver => driver.Type),
                new("Name", "NAME", driver => driver.Name),
            ])
            .Write(cli.Out, isQuiet ? [.. drivers.DistinctBy(driver => driver.Name)] : drivers,
                isQuiet ? "{{.Name}}" : cli.Text("--format"));
    }

    private sealed record Driver(string Node, string Type, string Name);
}
