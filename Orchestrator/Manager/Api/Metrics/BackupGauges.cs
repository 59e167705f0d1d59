using System.Diagnostics.Metrics;
using Orchestrator.Control.Backups;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Gauges for each volume with a backup policy, and for the cluster state. Workers report none.</summary>
internal static class BackupGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        Add("swarmnet_backup_last_success_timestamp_seconds",
            "Unix time of the last successful backup; 0 if there is none",
            status => status.LastBackup?.ToUnixTimeSeconds() ?? 0);
        Add("swarmnet_backup_failures", "Consecutive failed backups, up to 10", status => status.Failures);
        Add("swarmnet_backup_overdue", "1 if a scheduled backup is more than an hour late",
            status => status.Overdue ? 1 : 0);

        void Add(string name, string help, Func<BackupStatus, long> read) =>
            meter.AddStateGauge(context, name, help, state =>
            {
                var catalog = new BackupCatalog(state);
                return
                    from policy in catalog.Policies
                    from status in catalog.StatusOf(policy, context.Time.GetUtcNow())
                    select new Measurement<long>(read(status), LabelsOf(policy, status.Volume));
            });
    }

    private static KeyValuePair<string, object?>[] LabelsOf(BackupPolicy policy, string volume) => policy switch
    {
        { IsCluster: true } => [Label("kind", "cluster")],
        { Namespace: "" } => [Label("kind", "volume"), Label("volume", volume)],
        _ => [Label("kind", "volume"), Label("namespace", policy.Namespace), Label("volume", volume)],
    };
}
