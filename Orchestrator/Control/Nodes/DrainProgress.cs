using Orchestrator.Control.Services;

namespace Orchestrator.Control.Nodes;

/// <param name="Reason">why the task remains, as a phrase that follows its name</param>
/// <param name="BlockedBy">the obstacle, if no deadline will stop the task</param>
public sealed record DrainWait(string Reason, string? BlockedBy = null);

/// <summary>Explains why a task is still on a drained node, by the rules that the service's reconciler acts on: those
/// of <see cref="NodeEviction"/> and <see cref="TaskReplacement"/>. Pure; one instance per snapshot.</summary>
/// <param name="context">has the state of all namespaces</param>
/// <param name="problemOf">why a task has not started; empty if there is no problem</param>
public sealed class DrainProgress(ReconcileContext context, Func<ServiceTask, string> problemOf)
{
    private const string Stopping = "is stopping";
    private const string MayComplete = "can run to completion until the deadline";

    private readonly StateSnapshot _state = context.State;
    private readonly BlockedStops _blockedStops = new(context.State);
    private readonly Dictionary<ServiceId, ServiceMoves> _moves = [];

    /// <returns>null if the drain does not wait for the task</returns>
    public DrainWait? WaitFor(ServiceTask task, Node node)
    {
        // A down node reports no status, so its tasks count as gone once their desired state is final.
        if (task.Status.State.IsTerminal() || (node.IsDown && task.Desired > TaskState.Running))
            return null;
        if (!task.IsDesiredToRun() || _state.Service(task.ServiceId) is not { } service)
            return new(Stopping);
        if (DrainedJobs.ReasonToWait(_state, task) is { } job)
            return new($"keeps running: {job}");
        var hasDeadline = Draining.ExplicitDeadlineOf(node) is not null;
        if (_blockedStops.ReasonOf(task) is { } limit)
            return new($"keeps running: {limit}", hasDeadline ? null : limit);
        if (NodeEviction.MayStillRun(_state, task))
            return new("may still run: its node is down, and the task must never run twice");
        if (!NodeEviction.IsBeingDrained(_state, task))
            return new("keeps running until its volumes have moved");
        var moves = _moves.Entry(service.Id) ??= MovesOf(service);
        if (node.IsDown && NodeEviction.WaitsForBudget(moves.Plan, task))
        {
            const string obstacle = "its node is down, and its service must stay available";
            return new($"is not stopped: {obstacle}", hasDeadline ? null : obstacle);
        }
        return new(ReasonOf(task, moves));
    }

    private string ReasonOf(ServiceTask task, ServiceMoves moves)
    {
        if (task.Status.State != TaskState.Running)
            return Stopping;
        if (NodeEviction.LeavesLast(_state, task))
            return "keeps running until the node's other tasks have stopped";
        if (NodeEviction.HasProtectedOwner(_state, task) && !task.IsOfJob())
            return "keeps running until the task that it shares a network or volumes with may stop";
        if (NodeEviction.AwaitsClients(moves.Plan, task))
            return "keeps running until the node's tasks that depend on it have stopped";
        if (DrainedJobs.Keep(moves.Plan, task))
            return DrainedJobs.JobThatKeeps(_state, task)!.Id == task.Id
                ? MayComplete
                : "keeps running until the job that uses it has ended, or until the deadline";
        if (task.PinnedNode is not null || NodeEviction.MustLeave(moves.Plan, task))
            return Stopping;
        if (task.IsOfJob())
            return MayComplete;
        return moves.ByTask.TryGetValue(task.Id, out var move)
            ? ReasonOf(move, moves.Progress.Order)
            : "keeps running; its move has not begun yet";
    }

    private string ReasonOf(TaskReplacement move, HandoverOrder order) => move.Phase switch
    {
        ReplacementPhase.CannotMove => "stops without moving, because no other node can run it",
        ReplacementPhase.AwaitsStandbys => "is the primary, and keeps running until the standbys have moved",
        ReplacementPhase.BlocksReplacement => "stops first, because its replacement needs its resources",
        ReplacementPhase.HasReplacement when problemOf(move.Replacement!) is { Length: > 0 } problem =>
            $"keeps running; its replacement is waiting: {problem}",
        ReplacementPhase.HasReplacement => order.StopsFirst(move.Old)
            ? "stops first, as soon as its replacement is prepared"
            : "keeps running until its replacement is running",
        ReplacementPhase.Suspended => "is suspended for a backup, restore or move of its volume",
        ReplacementPhase.NothingToDo or ReplacementPhase.NotRunning => Stopping,
        ReplacementPhase.Unready or ReplacementPhase.NeedsNewTask =>
            "is queued: the service's --update-parallelism and --max-unavailable limit how many tasks move at once",
    };

    /// <summary>The plan is never applied.</summary>
    private ServiceMoves MovesOf(Service service)
    {
        var plan = new TaskPlan(context, service.Id);
        var progress = new UpdateProgress(plan, service);
        return new(plan, progress, TaskReplacement.Classify(plan, progress).ToDictionary(move => move.Old.Id));
    }

    private sealed record ServiceMoves(
        TaskPlan Plan, UpdateProgress Progress, Dictionary<TaskId, TaskReplacement> ByTask);
}
