using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Keeps tasks suspended while a backup, restore or move has locked their volume, and then resumes them. A
/// <see cref="Suspension"/> is a lease: the node resumes the task unless it is renewed. Keys are node IDs.</summary>
public sealed class SuspensionController : IController
{
    private static readonly TimeSpan RenewalInterval = Suspensions.Lease / 6;

    public string Name => "suspensions";

    public TableSet Watches { get; } = new(Table.Tasks, Table.Volumes);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        if (change.Keys is not { } keys)
            return state.Nodes.Keys;
        return state.Volumes.IsEmpty && before.Volumes.IsEmpty ? [] : keys.Select(NodeOf).OfType<string>();

        string? NodeOf(ChangedKey key) => key.Table switch
        {
            Table.Tasks when state.Tasks.GetValueOrDefault(key.Key) is { Suspension: not null } task =>
                task.NodeId?.Value,
            Table.Volumes when before.Volumes.GetValueOrDefault(key.Key) is { Lock.StopsTasks: true } volume =>
                volume.NodeId.Value,
            _ => null,
        };
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var suspended = context.State.TasksOn(new NodeId(key)).Values // omits tasks that ended or are being replaced
            .Where(task => task.Suspension is not null && Suspensions.KeepsSlot(task)).ToArray();
        var changes = suspended.Select(task => RenewOrResume(context.State, task, context.Now)).OfType<ServiceTask>()
            .Select(Change.Update).ToImmutableArray();
        return new ControllerDecision(
            changes.IsEmpty ? [] : [new Transaction { Changes = changes }],
            suspended.Length > 0 ? context.Now + RenewalInterval : null);
    }

    /// <returns>the evicted, renewed or resumed task for the caller to store; null if it is unchanged</returns>
    private static ServiceTask? RenewOrResume(StateSnapshot state, ServiceTask task, DateTimeOffset now)
    {
        var (suspension, node) = (task.Suspension!, state.Node(task.NodeId!.Value));
        var volumesLeft = Suspensions.CopiesOf(state, task);
        // The task cannot resume if one of its volumes was replaced or removed, or if its node was removed.
        if (volumesLeft.Length < suspension.Volumes.Length || node is null)
            return StopPermit.Unconditional(StopCause.VolumeCutover, now).Evict(task, suspension.Reason);
        var locks = volumesLeft.Select(copy => copy.Lock).OfType<VolumeLock>().Where(item => item.StopsTasks).ToArray();
        if (locks.Length > 0)
            return WithRenewedLease(task, locks.Min(item => item.MaxDowntime), now);
        // Resume only after the node has begun the suspension. Until then, the task looks ready but may be stopping.
        var hasNodeBegun = suspension.PhaseIn(task.Status) is not null;
        return hasNodeBegun || node.IsDown ? StopPermit.Resume(task, now) : null;
    }

    /// <returns>the task with a longer lease; null if no renewal is due, or the downtime limit allows none</returns>
    private static ServiceTask? WithRenewedLease(ServiceTask task, TimeSpan? maxDowntime, DateTimeOffset now)
    {
        var suspension = task.Suspension!;
        var currentLease = suspension.Limit; // a lease is a duration from the start of the suspension
        var newLease = now - suspension.At + Suspensions.Lease;
        if (newLease < currentLease + RenewalInterval)
            return null;
        if (maxDowntime < newLease)
            newLease = maxDowntime.Value;
        return newLease > currentLease ? StopPermit.ExtendSuspension(task, newLease) : null;
    }
}
