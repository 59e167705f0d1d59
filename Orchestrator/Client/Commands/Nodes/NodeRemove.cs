using Orchestrator.Client.Commands.Volumes;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeRemove
{
    public static CliCommand Build() =>
        new("node rm", "Remove nodes from the cluster. A node that is not down requires --force.", RunAsync)
    {
        Examples = ["swarmnet node rm node2"],
        Names = NodeClient.Kind,
        Flags =
        [
            Flag.Switch("--force", "Remove a running worker, or a down manager even at the cost of quorum", "-f"),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => BatchRun.EachAsync(run, async name =>
    {
        var warnings = await NodeVolumes.WarningsAsync(run, name, isRemoval: true, ct);
        warnings += await run.Api.PathWarningsAsync(name, ct);
        await NameSearch.WithHintAsync(run, NodeClient.Kind, name, (id, token) =>
            run.Api.RemoveNodeAsync(id, run.IsOn("--force"), token), ct);
        run.Error.Write(warnings);
        run.Out.WriteLine(name);
    });
}
