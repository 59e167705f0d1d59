namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterUpdate
{
    private const string Resume = "--resume-schedules";

    public static CliCommand Build() => new("update", "Update the cluster settings.", RunAsync)
    {
        Examples = ["swarmnet update --strategy binpack", "swarmnet update --overcommit 0.1"],
        Flags =
        [
            .. ClusterSettings.Options(),
            Flag.Switch(Resume, "Resume the scheduled jobs and backups that a restored cluster holds"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var swarm = await cli.Api.GetSwarmAsync(ct);
        var (hasSettings, resumes) = (ClusterSettings.Apply(cli, swarm.Spec), cli.IsOn(Resume));
        if (!hasSettings && !resumes)
            throw CliException.Usage("nothing to change", fix: "see all settings: swarmnet update --help");
        await (resumes ? cli.Api.ResumeSchedulesAsync(swarm, ct) : cli.Api.UpdateSwarmAsync(swarm, ct));
        if (resumes)
            cli.Error.WriteLine(swarm.SchedulesHeld == true
                ? "Schedules resumed. A backup that was due meanwhile starts now. Jobs continue at their next "
                    + "scheduled time; to make up for a skipped run: swarmnet service run JOB"
                : "The schedules were not held.");
        if (!hasSettings)
            return;
        cli.Error.WriteLine(cli.IsOn(ClusterLabels.MemoryEviction)
            ? "Cluster updated. Tasks are evicted from nodes under memory pressure."
            : "Cluster updated. Tasks stay on their nodes, unless the change reduces a node's reservable capacity.");
        if (cli.IsOn("--autolock"))
            await UnlockKeyCommand.PrintAsync(cli, ct);
    }
}
