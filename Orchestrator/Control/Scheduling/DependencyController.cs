using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Sharing;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// Evicts the tasks that use another task's network or volumes, as with <c>--network container:</c>, when that shared
/// task stops or moves. Their replacements then follow it. The reconcile keys are the IDs of shared tasks.
/// </summary>
public sealed class DependencyController : IController
{
    public string Name => "dependencies";

    public TableSet Watches { get; } = new(Table.Tasks);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        if (state.DependentTasks.IsEmpty || change.Keys is not { } keys)
            return state.DependentTasks.Keys;
        return keys.Where(key => key.Table == Table.Tasks).SelectMany(key => KeysOf(key.Key, state)).Distinct();
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var state = context.State;
        var shared = state.Tasks.GetValueOrDefault(key);
        var permit = StopPermit.Unconditional(StopCause.OwnerStopped, context.Now);
        var evictions = state.DependentTasksOf(new TaskId(key)).Values
            .Where(dependent => SharedTasks.IsActive(dependent) && !SharedTasks.IsUsableBy(state, shared, dependent))
            .Where(dependent => !ServesDuringStop(state, dependent, shared))
            .Select(dependent => Change.Update(permit.Evict(dependent, ReasonOf(dependent, key, state))));
        var parts = evictions.Chunk(ControllerDecision.MaxPartSize).Select(part => Transaction.Of(part));
        return new ControllerDecision([.. parts], null);
    }

    /// <summary>A stopping task may need its sidecar, such as a proxy, until its grace period ends.</summary>
    private static bool ServesDuringStop(StateSnapshot state, ServiceTask dependent, ServiceTask? shared) =>
        shared is { Status.State: TaskState.Running } && dependent.Status.State == TaskState.Running
        && shared.NodeId == dependent.NodeId && state.Node(shared.NodeId!.Value) is { IsReady: true };

    /// <summary>The tasks that a changed (perhaps just assigned) task depends on, and itself if it is shared.</summary>
    private static IEnumerable<string> KeysOf(string key, StateSnapshot state)
    {
        var task = state.Tasks.GetValueOrDefault(key);
        foreach (var shared in task?.Allocation?.Shared ?? [])
            yield return shared.TaskId.Value;
        if (state.DependentTasksOf(new TaskId(key)).Count > 0)
            yield return key;
    }

    private static string ReasonOf(ServiceTask dependent, string lostId, StateSnapshot state)
    {
        var serviceName = dependent.Allocation!.Shared.First(shared => shared.TaskId.Value == lostId).Service;
        var resource = Dependencies.Of(state.SpecOf(dependent)).First(each => each.Service == serviceName).Description;
        var name = state.Tasks.TryGetValue(lostId, out var task) ? state.NameOf(task) : serviceName;
        return $"{name}, whose {resource} this task shares, has stopped or moved";
    }
}
