using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>The events of fair-share scheduling queues. A "hold" event reports that a node's capacity is reserved for
/// a pending task. All managers must derive the same events, so these events require storage format 15, which managers
/// before version 0.3 do not support.</summary>
internal static class QueueEvents
{
    public const string Preempt = "preempt";

    public const string Hold = "hold";

    /// <summary>Emits only if queue settings change: quota accounting also updates the namespace's record.</summary>
    public static EventRule Settings { get; } = new(["update"], EmitSettings);

    public static void EmitTask(EventBatch batch, ServiceTask task)
    {
        if (task.Eviction is { Preemptor: not null } eviction && batch.After.Format >= Formats.Usage
            && batch.Before.Task(task.Id)?.Eviction?.Preemptor is null)
            batch.Add(Table.Tasks, Preempt, task.Key,
                EventRules.IdentityOf(task, batch.After, task.NodeId).Add("reason", eviction.Reason));
        if (task.Nomination is { IsHold: true } hold && batch.Before.Task(task.Id)?.Nomination != hold)
            batch.Add(Table.Tasks, Hold, task.Key, EventRules.IdentityOf(task, batch.After, hold.Node));
    }

    private static void EmitSettings(EventBatch batch, Change change)
    {
        var old = batch.Before.All(StoredKinds.Namespaces).GetValueOrDefault(change.Key);
        if (change.Value is ClusterNamespace row && !QueueSettings.AreEqual(old?.Queue, row.Queue))
            batch.Add(Table.Namespaces, "update", row.Name, EventRules.Named(row.Name, Namespaces.ToStored(row.Name))
                .Add("queue", row.Queue is null ? "none" : string.Join(' ', row.Queue.Describe())));
    }
}
