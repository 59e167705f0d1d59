using System.Globalization;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Voluntary stops stay within a service's budget.</summary>
internal sealed class AvailabilityChecker(DataScenario scenario)
{
    private static readonly TimeSpan ClockError = TimeSpan.FromSeconds(5);

    /// <summary>By task and version: the last state on which a stop of the task was decided.</summary>
    private readonly Dictionary<(string Task, ulong Version), StateSnapshot> _decidedOn = [];

    public void Proposed(StateSnapshot state, Transaction transaction)
    {
        foreach (var change in transaction.Changes)
            if (change is { BasedOn: > 0, Value: ServiceTask task } && IsToldToStop(task))
                _decidedOn[(task.Key, change.BasedOn)] = state;
    }

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
            if (IsReady(before, old) && IsToldToStop(task) && after.Service(task.ServiceId) is { } service)
                CheckStop(_decidedOn[(old.Key, old.Meta.Version)], after, service, task);
    }

    private static bool IsToldToStop(ServiceTask task) =>
        task.Desired > TaskState.Complete || task.Eviction is { Gentle: false } || task.Suspension is not null;

    private static bool IsReady(StateSnapshot state, ServiceTask task) =>
        task is { Run: 0, Status: { State: TaskState.Running, Error: "" } } && !IsToldToStop(task)
        && state.Node(task.NodeId!.Value)!.IsReady;

    private void CheckStop(StateSnapshot decidedOn, StateSnapshot after, Service service, ServiceTask task)
    {
        // Scaling down removes a slot, and the task of a lost node is not stopped voluntarily.
        if (task.Desired == TaskState.Remove || !IsReady(decidedOn, decidedOn.Task(task.Id)!)
            || BudgetFor(after, service, task) is not { } budget)
            return;
        // A decision cannot know of a later failure, but it must conflict with a later voluntary stop.
        var ready = after.TasksOf(service.Id).Values
            .Where(other => IsReady(after, other)
                || (!IsToldToStop(other) && decidedOn.Task(other.Id) is { } known && IsReady(decidedOn, known)))
            .Select(other => other.Slot).ToHashSet();
        var replicas = (int)Math.Min(after.ReplicasOf(service), decidedOn.ReplicasOf(decidedOn.Service(service.Id)!));
        SafetyViolation.Unless(
            ready.Contains(task.Slot) || replicas - ready.Count <= budget, "voluntary stops stay within the budget",
            () => $"{after.NameOf(task)} ({task.Id}) is stopped, which leaves {ready.Count} of {replicas} replicas "
                + $"ready with a budget of {budget}");
    }

    /// <returns>null if nothing limits this stop</returns>
    private int? BudgetFor(StateSnapshot state, Service service, ServiceTask task)
    {
        var volumes = Specs.VolumesOf(state.SpecOf(task), task.Slot).ToArray();
        var copies = state.VolumesOn(task.NodeId!.Value).Where(copy => volumes.Contains(copy.Name)).ToArray();
        if (volumes.Length == 0 && task.Eviction is { Drains: true } drain
            && scenario.Now - drain.At >= Defaults.DrainDeadline - ClockError)
            return null;
        // A restored state may list a task on a copy that was replaced since.
        if (task.Eviction?.Reason.EndsWith("has a newer copy", StringComparison.Ordinal) == true)
            return null;
        if (service.Spec.Labels.TryGetValue(ServiceOptions.MaxUnavailable.Label, out var budget))
            return int.Parse(budget, CultureInfo.InvariantCulture);
        var isBackupOrMove = copies.Any(copy => copy.Hold is { StopsTasks: true } hold
            && state.All(StoredKinds.BackupRuns).GetValueOrDefault(hold.Operation) is not { IsRestore: true });
        return isBackupOrMove ? 1 : null;
    }
}
