using Orchestrator.Control.Nodes;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>
/// Replaces tasks that could go on: those of an older template, and those that are wanted on another node. A few slots
/// at a time, as the service's update policy says; each has two tasks for a while, and the old one is not touched
/// before the new one is prepared: an image that cannot be had stops no task.
/// </summary>
internal static class RollingUpdate
{
    /// <summary>How long a task that is to be moved waits for a node to go to.</summary>
    private static readonly TimeSpan PlacementPatience = TimeSpan.FromMinutes(1);

    /// <summary>After a move that came to nothing; what was in its way seldom goes within a moment.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromMinutes(5);

    /// <summary>The end of a removed service's task triggers no other service's reconciliation.</summary>
    private static readonly TimeSpan PredecessorPoll = TimeSpan.FromMilliseconds(500);

    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        ServiceTask[] leaving = [.. plan.Wanted.Where(progress.IsLeaving)];
        if (leaving.Length == 0)
            return;
        var parallelism = progress.Policy.Parallelism == 0 ? int.MaxValue : (long)progress.Policy.Parallelism;
        var canary = progress.RoomForCanary;
        var hasCanaryLimit = canary != long.MaxValue;
        var successors = progress.Successors();
        var underWay = plan.Wanted.Where(progress.IsMoving)
            .Concat(leaving.Where(task => !progress.IsOutdated(task)
                && successors.TryGetValue(progress.SlotOf(task), out var next) && !Runs(next)))
            .Select(task => task.Place).Except(HeldResources.SurplusSlots(plan, progress, leaving)).Count();
        var released = plan.WaitsFor is null
            ? HeldResources.ToRelease(plan, progress, leaving, successors).Select(task => task.Id).ToHashSet()
            : [];
        var room = parallelism - underWay;
        // Handovers that wait for an unready replica lend their share of the parallelism to its repair.
        long stalled = CountStalled(plan, progress, [.. leaving.Where(task => released.Contains(task.Id))]);
        // An ordered service scales down first, so that it misses only one member at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            (room, stalled) = (0, 0);
        var followed = new HashSet<TaskSlot>();
        var forecast = new Lazy<AvailabilityGate>(() => AfterHandovers(plan, progress, leaving, successors));
        var order = new Lazy<PrimaryLast>(() => OrderOf(plan, progress, leaving, successors));
        // Slots that do not run lose nothing: they go first.
        foreach (var task in leaving.OrderBy(Runs).ThenBy(task => task.Eviction?.At)
            .ThenBy(task => plan.IsOrdered ? -task.Slot : task.Slot))
        {
            var slot = progress.SlotOf(task);
            if (task is { OnlyNode: not null, Eviction.Drains: true })
                continue; // Coverage stops it
            // The task's volume is on the drained node, so there is no successor to wait for.
            if (task.Eviction is { Drains: true } && NodeFitness.IsDrained(plan.State, task)
                && VolumeFailover.IsPinned(plan.State, task))
            {
                if (NodeFitness.WaitsForBudget(plan, task) || !plan.TryStop(task, StopPurpose.Eviction))
                    Withdraw(plan, successors.GetValueOrDefault(slot));
                else if (!successors.ContainsKey(slot) && followed.Add(slot))
                    plan.Create(task.Place, progress.TemplateOfSuccessor(task), Succession(plan, progress, task));
                continue;
            }
            var successor = successors.GetValueOrDefault(slot);
            // A task may be promoted while its successor is prepared. One that has been released cannot be withdrawn.
            if (task.Status.IsPrimary && successor is not { IsReleased: true }
                && order.Value.ReasonToWait([task]) is not null)
            {
                Withdraw(plan, successor);
                continue;
            }
            if (successor is not null)
            {
                if (released.Contains(task.Id))
                    StopFor(plan, progress, task, successor);
                else
                    HandOver(plan, progress, task, successor);
                continue;
            }
            // A successor could not be placed during the hold, and would miss the update deadline.
            if (task.Suspension is not null)
            {
                room--;
                continue;
            }
            if (room <= 0 && room + stalled > 0 && task.Status is { State: TaskState.Running, Serves: false })
                (room, stalled) = (1, room + stalled - 1);
            if (room > 0 && progress.StopsFirst(task) && !plan.Admits(task, progress.PurposeOf(task), forecast.Value))
                continue;
            var losesNothing = task.Status.State != TaskState.Running && progress.IsOutdated(task) && !hasCanaryLimit;
            if (followed.Contains(slot) || (!losesNothing && (task.Status.State.IsTerminal()
                || (progress.IsOutdated(task) && canary-- <= 0) || room-- <= 0)))
                continue;
            plan.Create(task.Place, progress.TemplateOfSuccessor(task), Succession(plan, progress, task));
            followed.Add(slot);
            if (losesNothing)
                plan.TryStop(task, StopPurpose.Update);
            // A database cluster that already misses a member could lose its quorum with the next one.
            if (losesNothing && progress.IsSingleWriter(task) && !progress.AwaitsTurn(task))
                room--;
        }
    }

    /// <summary>Lets prepared tasks start: after their delay, and when nothing of their slot is in the way.</summary>
    public static void Promote(TaskPlan plan, UpdateProgress progress)
    {
        var busy = plan.Tasks.Where(task => IsStopping(plan.State, task) || IsToStop(progress, task))
            .Select(task => task.Place).ToHashSet();
        WriterGate? writers = null;
        var handovers = new LocalHandovers(plan);
        var turn = plan.IsOrdered ? OrderedStart.Turn(plan.State, plan.Wanted) : int.MaxValue;
        foreach (var task in plan.Wanted)
        {
            if (task.Desired != TaskState.Ready)
                continue;
            if (LocalHandovers.HasStarted(task))
                plan.Desire(task, task.Goal);
            var after = busy.Contains(task.Place) ? handovers.PredecessorOf(task) : null;
            if ((busy.Contains(task.Place) && after is null) || plan.WaitsFor is not null
                || (task.Slot > turn && OrderedStart.AwaitsTurn(task)))
                continue;
            if (task.Restart is { } restart && restart.NotBefore > plan.Now)
                plan.WakeAt(restart.NotBefore);
            else if (!progress.IsSingleWriter(task) || !(writers ??= new(plan.State, plan.Tasks)).Holds(task, after))
                plan.Release(task, after);
            else if (task.Status.State == TaskState.Ready)
                plan.WakeAt(plan.Now + PredecessorPoll);
        }
    }

    /// <summary>An update also waits until the new standbys are ready, so that one of them can take over.</summary>
    private static PrimaryLast OrderOf(
        TaskPlan plan, UpdateProgress progress, ServiceTask[] leaving, Dictionary<TaskSlot, ServiceTask> successors)
    {
        var pending = leaving.Where(task => !task.Status.State.IsTerminal() && !HasFailedSuccessor(task));
        if (leaving.Any(progress.IsOutdated))
            pending = pending.Concat(plan.Wanted.Where(progress.IsMoving));
        var slots = pending.Select(task => task.Place).ToHashSet();
        return new(plan.State, standby => slots.Contains(standby.Place));

        bool HasFailedSuccessor(ServiceTask task) => successors.TryGetValue(progress.SlotOf(task), out var next)
            && (progress.FailureAt(next) is not null || Restarts.IsLast(plan.State, next));
    }

    private static void HandOver(TaskPlan plan, UpdateProgress progress, ServiceTask old, ServiceTask successor)
    {
        if (progress.StaysBesideCanary(old) || progress.AwaitsProof(old, successor))
            return;
        if (successor.Status.CurrentState is TaskState.Running or TaskState.Complete
            || (progress.StopsFirst(old) && plan.WaitsFor is null && IsPrepared(successor)))
            StopFor(plan, progress, old, successor);
        else if (!progress.IsOutdated(old) && !NodeFitness.IsDrained(plan.State, old))
            GiveUpInTime(plan, old, successor);
    }

    private static void StopFor(TaskPlan plan, UpdateProgress progress, ServiceTask old, ServiceTask successor)
    {
        if (!plan.TryStop(old, progress.PurposeOf(old)) && progress.StopsFirst(old))
            Withdraw(plan, successor);
    }

    /// <summary>
    /// A successor that waited for the gate would miss the update deadline, and use the parallelism that the repair of
    /// another slot needs.
    /// </summary>
    private static void Withdraw(TaskPlan plan, ServiceTask? successor)
    {
        if (successor is { Desired: TaskState.Ready })
            plan.Desire(successor, TaskState.Remove);
    }

    /// <summary>Start-first tasks that must stop for their successors to be placed, but may not.</summary>
    private static int CountStalled(TaskPlan plan, UpdateProgress progress, ServiceTask[] released)
    {
        if (released.Length == 0)
            return 0;
        var gate = plan.NewGate();
        return released.Count(
            old => !progress.StopsFirst(old) && gate.ReasonToWait([old], progress.PurposeOf(old)) is not null);
    }

    /// <summary>The gate as it will be when the successors that are being prepared have taken over.</summary>
    private static AvailabilityGate AfterHandovers(
        TaskPlan plan, UpdateProgress progress, ServiceTask[] leaving, Dictionary<TaskSlot, ServiceTask> successors)
    {
        var gate = plan.NewGate();
        gate.CountAsStopped(leaving.Where(old => successors.TryGetValue(progress.SlotOf(old), out var next)
            && progress.StopsFirst(old) && progress.FailureAt(next) is null));
        return gate;
    }

    /// <summary>
    /// A move whose new task finds no node, or ended and is not wanted again: the old task goes on, and the service's
    /// other slots are not kept waiting.
    /// </summary>
    private static void GiveUpInTime(TaskPlan plan, ServiceTask old, ServiceTask successor)
    {
        var giveUpAt = successor.Meta.CreatedAt + PlacementPatience;
        if (successor.Status.State.IsTerminal() || (successor.NodeId is null && giveUpAt <= plan.Now))
        {
            plan.Keep(old, until: plan.Now + Rest);
            plan.Desire(successor, TaskState.Shutdown);
        }
        else if (successor.NodeId is null)
            plan.WakeAt(giveUpAt);
    }

    private static bool IsPrepared(ServiceTask successor) =>
        successor.Status.State is >= TaskState.Ready and <= TaskState.Running;

    private static RestartRecord Succession(TaskPlan plan, UpdateProgress progress, ServiceTask old) =>
        progress.IsOutdated(old)
            ? new RestartRecord { Replaces = old.Id, NotBefore = plan.Now }
            : Replacement.Move(old, plan.Now);

    /// <summary>
    /// Told to stop, and still there. A task on a lost node never says so: nobody waits for it, unless it is exclusive.
    /// </summary>
    public static bool IsStopping(StateSnapshot state, ServiceTask task) =>
        task.Desired > TaskState.Complete
        && task.Status.State is >= TaskState.Assigned and <= TaskState.Running
        && (!NodeFitness.IsLost(state, task) || NodeFitness.MayRunOn(state, task));

    /// <summary>Not told yet, since its successor is still prepared.</summary>
    private static bool IsToStop(UpdateProgress progress, ServiceTask task) =>
        task.Desired <= TaskState.Complete && progress.IsLeaving(task) && !task.Status.State.IsTerminal()
        && progress.StopsFirst(task);

    /// <summary>And does its work: one that is not ready is of no use to anybody.</summary>
    private static bool Runs(ServiceTask task) => task.Status.Serves;
}
