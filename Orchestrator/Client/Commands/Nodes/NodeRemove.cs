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

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct) => BatchRun.EchoEachAsync(cli, async name =>
    {
        await WarnAsync(cli, name, ct);
        await NameSearch.WithHintAsync(cli, NodeClient.Kind, name, (id, token) =>
            cli.Api.RemoveNodeAsync(id, cli.IsOn("--force"), token), ct);
    });

    private static async Task WarnAsync(Invocation cli, string name, CancellationToken ct)
    {
        // The removal reports all errors.
        if (await OptionalCall.TryAsync(() => cli.Api.CheckNodeRemovalAsync(name, ct), _ => true) is { } data)
            foreach (var warning in data.VolumeWarnings.Concat(data.PathWarnings))
                cli.WarnOnce(warning);
    }
}
