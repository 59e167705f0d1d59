namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeInspect
{
    public static CliCommand Build() => new("node inspect", "Show the details of nodes; self is this host.", RunAsync)
    {
        Examples = ["swarmnet node inspect self --pretty", "swarmnet node inspect node2 --format '{{.Status.State}}'"],
        Names = NodeClient.Kind,
        Usage = "self|NODE [NODE...]",
        Flags = InspectRun.Flags("{{.Status.State}}"),
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => InspectRun.ShowAsync(
        run,
        async name => await NameSearch.WithHintAsync(
            run, NodeClient.Kind, await NameSearch.ResolveSelfAsync(run, name, ct), run.Api.InspectNodeAsync, ct),
        node => PrettyNode.Write(run.Out, node, run.Now));
}
