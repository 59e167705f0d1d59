namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterUpdate
{
    public static CliCommand Build() => new("update", "Update the cluster settings.", RunAsync)
    {
        Examples = ["swarmnet update --strategy binpack", "swarmnet update --overcommit 0.1"],
        Flags = [.. ClusterSettings.Options()],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        await PrometheusFlags.RequireSupportAsync(run, ct);
        await MemoryEvictionFlag.RequireSupportAsync(run, ct);
        var swarm = await run.Api.GetSwarmAsync(ct);
        if (!ClusterSettings.Apply(run, swarm.Spec))
            throw CliException.Usage("nothing to change", fix: "see all settings: swarmnet update --help");
        await UsageWeightsFlag.RequireSupportAsync(run, ct);
        await run.Api.UpdateSwarmAsync(swarm, ct);
        run.Error.WriteLine(run.IsOn(MemoryEvictionFlag.Name)
            ? "Cluster updated. Tasks are evicted from nodes under memory pressure."
            : "Cluster updated. Tasks stay on their nodes, unless the change reduces a node's reservable capacity.");
        if (run.IsOn("--autolock"))
            await UnlockKeyCommand.PrintAsync(run, ct);
        return ExitCode.Ok;
    }
}
