using System.Text.Json;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Nodes;

internal static class NodeInspect
{
    public static CliCommand Build() => new("node inspect", "Show everything about nodes; self is this host.", RunAsync)
    {
        Examples = ["swarmnet node inspect self --pretty", "swarmnet node inspect node2 --format '{{.Status.State}}'"],
        Names = ArgumentKind.Node,
        Usage = "self|NODE [NODE...]",
        Flags = InspectRun.Flags("{{.Status.State}}"),
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => InspectRun.ShowAsync(
        run,
        name => NameSearch.NodeJsonAsync(run, name, ct),
        TemplateSchema.Of(WireJson.Default.NodeDto),
        json => PrettyNode.Write(run.Out, json.Deserialize(WireJson.Default.NodeDto)!, run.Now));
}
