using System.CommandLine;

namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterSettings
{
    public static IEnumerable<Option> Options() =>
    [
        .. ClusterLabels.Options(), .. PrometheusFlags.Options(),
        Flag.Text("--task-history-limit", "Tasks to keep per slot, including the current one (default 5)", "int"),
        Flag.Text("--cert-expiry", "Validity period of node certificates (default 2160h)", "duration"),
        Flag.Text("--dispatcher-heartbeat", "Interval between node heartbeats (default 1s)", "duration"),
        Flag.Text("--snapshot-interval", "Number of Raft log entries between snapshots (default 10000).\n"
            + "A daemon's own --raft-snapshot-entries overrides it.", "uint"),
        Flag.Switch("--autolock", "Encrypt the managers' keys; a restarted manager then needs the unlock key"),
    ];

    /// <returns>whether any setting was given</returns>
    public static bool Apply(Invocation cli, SwarmSpecDto spec)
    {
        ClusterLabels.Apply(cli, spec);
        PrometheusFlags.Apply(cli, spec);
        if (cli.Count("--task-history-limit") is { } limit)
            (spec.Orchestration ??= new()).TaskHistoryRetentionLimit = (long)Math.Min(limit, long.MaxValue);
        if (cli.Parse("--cert-expiry", DurationSyntax.ParseWithDays) is { } expiry)
            (spec.CaConfig ??= new()).NodeCertExpiry = expiry;
        if (cli.Parse("--dispatcher-heartbeat", DurationSyntax.ParseWithDays) is { } heartbeat)
            (spec.Dispatcher ??= new()).HeartbeatPeriod = heartbeat;
        if (cli.Count("--snapshot-interval") is { } interval)
            (spec.Raft ??= new()).SnapshotInterval = interval;
        if (cli.Has("--autolock"))
            (spec.EncryptionConfig ??= new()).AutoLockManagers = cli.IsOn("--autolock");
        return Options().Any(option => cli.Has(option.Name));
    }
}
