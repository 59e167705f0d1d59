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

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => BatchRun.EchoEachAsync(run, async name =>
    {
        await WarnAsync(run, name, ct);
        await NameSearch.WithHintAsync(run, NodeClient.Kind, name, (id, token) =>
            run.Api.RemoveNodeAsync(id, run.IsOn("--force"), token), ct);
    });

    private static async Task WarnAsync(Invocation run, string name, CancellationToken ct)
    {
        try
        {
            var data = await NodeVolumes.CheckRemovalAsync(run, name, ct);
            foreach (var warning in data.VolumeWarnings.Concat(data.PathWarnings))
                run.WarnOnce(warning);
        }
        catch (CliException)
        {
            // Versions before 0.3 track no volumes, and the removal reports all other errors.
        }
    }
}
