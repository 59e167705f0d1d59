namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterUpdate
{
    public static CliCommand Build() => new("update", "Update the cluster settings.", RunAsync)
    {
        Examples = ["swarmnet update --strategy binpack", "swarmnet update --overcommit 0.1"],
        Flags = [.. ClusterSettings.Options()],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var swarm = await cli.Api.GetSwarmAsync(ct);
        if (!ClusterSettings.Apply(cli, swarm.Spec))
            throw CliException.Usage("nothing to change", fix: "see all settings: swarmnet update --help");
        await cli.Api.UpdateSwarmAsync(swarm, ct);
        cli.Error.WriteLine(cli.IsOn(ClusterLabels.MemoryEviction)
            ? "Cluster updated. Tasks are evicted from nodes under memory pressure."
            : "Cluster updated. Tasks stay on their nodes, unless the change reduces a node's reservable capacity.");
        if (cli.IsOn("--autolock"))
            await UnlockKeyCommand.PrintAsync(cli, ct);
    }
}
