using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Counts and traces the operations that the state shows.</summary>
internal sealed class EffectObserver(DataScenario scenario)
{
    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        Trace(before, after);
        var moves = StateChanges.Updated(before.All(StoredKinds.VolumeMoves), after.All(StoredKinds.VolumeMoves));
        foreach (var (old, move) in moves)
            if (!old.IsFinished && move.Phase == VolumeMovePhase.Completed)
                scenario.Count(move.Drain.Length > 0 ? Effect.MoveByDrain : Effect.Move);
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
            if (old.Desired == TaskState.Running && task.Desired == TaskState.Shutdown)
                CountStop(after, task);
        foreach (var (old, service) in StateChanges.Updated(before.Services, after.Services))
            CountUpdate(old.UpdateStatus, service);
        foreach (var service in after.Services.Values)
            if (ReferenceEquals(before.Service(service.Id), service))
                CountScaling(before.ReplicasOf(service), after.ReplicasOf(service));
    }

    private void CountStop(StateSnapshot state, ServiceTask task)
    {
        if (task.NodeId is not { } id || state.Node(id) is not { } node || state.Service(task.ServiceId) is not { } service)
            return;
        if (!TaskFacts.Satisfies(node, state.SpecOf(task)))
            scenario.Count(Effect.MovedByLabel);
        else if (!TaskFacts.Satisfies(node, service.Spec))
            scenario.Count(Effect.ConstraintApplied);
        else if (task.Eviction is { IsGraceful: true })
            scenario.Count(task.Eviction.IsDrain ? Effect.Drain : Effect.Rebalance);
    }

    private void CountUpdate(UpdateStatus? old, Service service)
    {
        if (service.Spec.Template.Placement?.Constraints is [Specs.Mistyped])
            scenario.Count(Effect.MistypedConstraint);
        if (service.UpdateStatus is not { } status || old?.State == status.State)
            return;
        if (status.State == UpdateState.Completed && service.Spec.Mode.IsGlobal)
            scenario.Count(Effect.GlobalUpdate);
        var isCanary = status.Message.Contains("canary", StringComparison.Ordinal);
        if (status.State == UpdateState.Completed)
            scenario.Count(isCanary ? Effect.CanaryPromoted : Effect.Update);
        if (status.State == UpdateState.RollbackCompleted)
            scenario.Count(isCanary ? Effect.CanaryRolledBack : Effect.Rollback);
    }

    private void CountScaling(ulong from, ulong to)
    {
        if (to > from)
            scenario.Count(from == 0 ? Effect.Activated : Effect.ScaledUp);
        if (to < from)
            scenario.Count(to == 0 ? Effect.Idle : Effect.ScaledDown);
    }

    private void Trace(StateSnapshot before, StateSnapshot after)
    {
        var cluster = scenario.Cluster;
        foreach (var copy in StateChanges.Written(before.Volumes, after.Volumes))
            cluster.Trace(() => $"copy {copy.Key}: {(copy.IsStale ? "stale" : "current")}, id {copy.Id}, "
                + $"generation {copy.Generation} {copy.Lock?.Reason} {copy.RemovalId} {copy.Warning}");
        foreach (var copy in StateChanges.Written(before.Volumes, after.Volumes).Where(copy => copy.HostPath is not null))
            cluster.Trace(() => $"{copy.HostPath!.Source} is bound to {copy.NodeId}, used: {copy.IsCreated}");
        foreach (var copy in StateChanges.Deleted(before.Volumes, after.Volumes))
            cluster.Trace(() => $"copy {copy.Key} is forgotten");
        foreach (var run in StateChanges.Written(before.All(StoredKinds.BackupRuns), after.All(StoredKinds.BackupRuns)))
            cluster.Trace(() => $"{(run.IsRestore ? "restore" : "backup")} {run.Id[..6]} of {run.TargetKey}: "
                + $"{run.Phase} {run.Snapshot} {run.Waiting} {run.Error} {run.Warning}");
        var moves = StateChanges.Written(before.All(StoredKinds.VolumeMoves), after.All(StoredKinds.VolumeMoves));
        foreach (var move in moves)
            cluster.Trace(() => $"move of {string.Join(' ', move.Volumes)} to {move.Target}: "
                + $"{move.Phase} {move.Message}");
    }
}
