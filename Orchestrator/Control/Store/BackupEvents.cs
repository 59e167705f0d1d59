using Attributes = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Orchestrator.Control.Store;

/// <summary>The events of backups. Every version must derive the same events from a log entry.</summary>
internal static class BackupEvents
{
    public static EventRule Runs { get; } =
        new(["start", "complete", "restore", "fail", "warning", "overdue"], EmitRun);

    public static EventRule Policies { get; } = new(["create", "remove"], EmitPolicy);

    private static void EmitRun(EventBatch batch, Change change)
    {
        var old = batch.Before.All(StoredKinds.BackupRuns).GetValueOrDefault(change.Key);
        if (change.Value is not BackupRun run || old?.IsFinished == run.IsFinished)
            return;
        var attributes = AttributesOf(run.Namespace, run.Volume).Add("operation", run.IsRestore ? "restore" : "backup");
        if (!run.IsFinished)
            Add("start", attributes);
        else if (run.Phase == BackupPhase.Failed)
            Add("fail", attributes.Add("error", EventRules.Truncate(run.Error)));
        else
            Add(run.IsRestore ? "restore" : "complete", attributes.Add("snapshot", run.Snapshot));
        if (run.Warning.Length > 0)
            Add("warning", attributes.Add("message", EventRules.Truncate(run.Warning)));

        void Add(string action, Attributes all) => batch.Add(Table.BackupRuns, action, all["name"], all);
    }

    private static void EmitPolicy(EventBatch batch, Change change)
    {
        var old = batch.Before.All(StoredKinds.BackupPolicies).GetValueOrDefault(change.Key);
        var next = (BackupPolicy?)change.Value;
        var isUpdate = old is not null && next is not null;
        if (!isUpdate && (old ?? next) is { } policy)
        {
            var named = AttributesOf(policy.Namespace, policy.Volume);
            batch.Add(Table.BackupPolicies, old is null ? "create" : "remove", named["name"], named);
        }
        var newlyOverdue = (next?.Overdue ?? []).Except(old?.Overdue ?? []);
        foreach (var attributes in newlyOverdue.Select(volume => AttributesOf(next!.Namespace, volume)))
            batch.Add(Table.BackupRuns, "overdue", attributes["name"], attributes);
    }

    private static Attributes AttributesOf(string ns, string volume) =>
        EventRules.Named(volume.Length == 0 ? "cluster state" : volume, ns);
}
