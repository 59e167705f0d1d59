using System.CommandLine;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Plugins;

/// <summary><c>plugin ls --engine</c>, from the descriptions that the nodes have reported.</summary>
internal static class EnginePluginList
{
    public const string FlagName = "--engine";

    private static readonly string[] Shown = ["Node", "Type", "Name"];

    public static Option CreateFlag() =>
        Flag.Switch(FlagName, "List the volume and log drivers of each node's Docker engine instead");

    public static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        Driver[] drivers =
        [
            .. (await run.Api.ListNodesAsync(null, ct)).OrderBy(NameSearch.NameOf, NaturalOrder.Instance)
                .SelectMany(node => (node.Description.Engine.Plugins ?? [])
                    .Where(plugin => plugin.Type is "Volume" or "Log")
                    .Select(plugin => new Driver(NameSearch.NameOf(node), plugin.Type!, plugin.Name ?? ""))),
        ];
        var isQuiet = run.IsOn("--quiet");
        new ListView<Driver>(
                [new("Node", "NODE", one => one.Node), new("Type", "TYPE", one => one.Type),
                    new("Name", "NAME", one => one.Name)],
                Shown)
            .Write(run.Out, isQuiet ? [.. drivers.DistinctBy(one => one.Name)] : drivers,
                isQuiet ? "{{.Name}}" : run.Text("--format"));
        return ExitCode.Ok;
    }

    private sealed record Driver(string Node, string Type, string Name);
}
