using System.Globalization;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Data.TaskFacts;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Voluntary stops stay within a service's budget, and take one member of a replica set at a time.</summary>
internal sealed class AvailabilityChecker(DataScenario scenario)
{
    private static readonly TimeSpan ClockError = TimeSpan.FromSeconds(5);

    /// <summary>A member that is unready for longer does not block the others.</summary>
    private static readonly TimeSpan MemberPatience = TimeSpan.FromMinutes(10);

    /// <summary>As in Kubernetes, the deletion of a pod ignores budgets.</summary>
    private readonly HashSet<TaskId> _deleted = [];

    /// <summary>By member: when it last had a ready task. Without the members that crash soon after their start.</summary>
    private readonly Dictionary<ServiceId, DateTimeOffset> _readyAt = [];

    public void Deleting(TaskId pod) => _deleted.Add(pod);

    /// <summary>A restored state may not know that a member has been ready.</summary>
    public void ManagersReplaced() => _readyAt.Clear();

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var member in MembersIn(before).Where(member => HasReadyTask(before, member)))
            _readyAt[member.Id] = scenario.Now;
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
        {
            if (!old.Status.State.IsTerminal() && task.Status.Container?.ExitCode == 1
                && !(scenario.Now - task.RunningSince >= Defaults.StableRun + ClockError))
                _readyAt.Remove(task.ServiceId);
            if (task.NodeId is { } node && after.Node(node) is null)
                _readyAt.Remove(task.ServiceId); // its data is gone with the node
            if (!IsReady(before, old) || !IsToldToStop(task) || after.Service(task.ServiceId) is not { } service)
                continue;
            var stop = new Stop(scenario.DecidedOn(Table.Tasks, old), after, service, task);
            if (_deleted.Contains(task.Id))
                scenario.Count(Effect.PodDeleted);
            if (!IsVoluntary(stop))
                continue;
            if (Specs.Members.Contains(service.Spec.Name))
                CheckMember(stop);
            else if (BudgetFor(stop) is not { } budget)
                continue;
            else if (service.Spec.Mode.IsGlobal)
                CheckGlobal(stop, budget);
            else
                CheckReplicated(stop, budget);
        }
    }

    private static IEnumerable<Service> MembersIn(StateSnapshot state) =>
        state.Services.Values.Where(service => Specs.Members.Contains(service.Spec.Name));

    private static bool HasReadyTask(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values.Any(task => IsReady(state, task));

    private bool IsVoluntary(Stop stop)
    {
        var task = stop.Task;
        // Scaling down removes a slot, and the task of a lost node is not stopped voluntarily.
        if (task.Desired == TaskState.Remove || !IsReady(stop.DecidedOn, stop.DecidedOn.Task(task.Id)!))
            return false;
        // A restored state may list a task on a copy that was replaced since.
        return !_deleted.Contains(task.Id)
            && task.Eviction?.Cause is not (StopCause.OutdatedCopy or StopCause.MemoryPressure);
    }

    private static void CheckReplicated(Stop stop, int budget)
    {
        var (ready, decidedOn) = (stop.ReadyPlacesOf(stop.Service), stop.DecidedOn);
        var replicas = (int)Math.Min(
            stop.After.ReplicasOf(stop.Service), decidedOn.ReplicasOf(decidedOn.Service(stop.Service.Id)!));
        SafetyViolation.Unless(
            ready.Contains(stop.Task.SlotKey) || replicas - ready.Count <= budget,
            "voluntary stops stay within the budget",
            () => $"{stop}, which leaves {ready.Count} of {replicas} replicas ready with a budget of {budget}");
    }

    /// <summary>A node that the service no longer wants is not missed, but the service must stay available.</summary>
    private static void CheckGlobal(Stop stop, int budget)
    {
        if (stop.IsOnDrainedNode)
            return;
        var (ready, spec) = (stop.ReadyPlacesOf(stop.Service), stop.DecidedOn.Service(stop.Service.Id)!.Spec);
        var missing = stop.DecidedOn.TasksOf(stop.Service.Id).Values
            .Where(task => task.Desired <= TaskState.Complete && !ready.Contains(task.SlotKey)
                && stop.DecidedOn.Node(task.PinnedNode!.Value) is { Spec.Availability: Availability.Active } node
                && Satisfies(node, spec))
            .Select(task => task.SlotKey).ToHashSet();
        var isExcluded = !Satisfies(stop.Node, spec);
        SafetyViolation.Unless(
            isExcluded ? ready.Count > 0 : !missing.Contains(stop.Task.SlotKey) || missing.Count <= budget,
            "a global service stays available",
            () => $"{stop}, which leaves {ready.Count} tasks ready and {missing.Count} missing with a budget of {budget}");
    }

    private void CheckMember(Stop stop)
    {
        if (IsRestored(stop))
            return;
        scenario.Count(Effect.MemberStopped);
        // A member of the same drained node cannot return before the drain has ended.
        var missing = MembersIn(stop.After).FirstOrDefault(other => other.Id != stop.Service.Id
            && stop.ReadyPlacesOf(other).Count == 0 && _readyAt.TryGetValue(other.Id, out var readyAt)
            && scenario.Now - readyAt < MemberPatience - ClockError && stop.DecidedOn.Service(other.Id) is not null
            && !(stop.IsOnDrainedNode && stop.DecidedOn.TasksOn(stop.Node.Id).Values.Any(one => one.ServiceId == other.Id)));
        SafetyViolation.Unless(
            missing is null, "members stop one at a time", () => $"{stop} while {missing!.Spec.Name} is not ready");
    }

    /// <returns>null if nothing limits this stop</returns>
    private int? BudgetFor(Stop stop)
    {
        if (!stop.Volumes.Any() && stop.IsOnDrainedNode && stop.Task.Eviction is { } drain
            && scenario.Now - drain.At >= Defaults.DrainDeadline - ClockError)
            return null;
        if (stop.Service.Spec.Labels.TryGetValue(ServiceOptions.MaxUnavailable.Label, out var budget))
            return int.Parse(budget, CultureInfo.InvariantCulture);
        // Replicas that share a volume or a folder can only stop together.
        return stop.Holds.Any() && !IsRestored(stop) && stop.Service.Spec.Name is not (PlainSpecs.Shop or PlainSpecs.Files) ? 1 : null;
    }

    private static bool IsRestored(Stop stop) => stop.Holds.Any(
        hold => stop.After.All(StoredKinds.BackupRuns).GetValueOrDefault(hold.Operation) is { IsRestore: true });

    private sealed record Stop(StateSnapshot DecidedOn, StateSnapshot After, Service Service, ServiceTask Task)
    {
        public Node Node => DecidedOn.Node(Task.NodeId!.Value)!;

        public bool IsOnDrainedNode => Node.Spec.Availability == Availability.Drain;

        public IEnumerable<string> Volumes => Specs.VolumesOf(After.SpecOf(Task), Task.Slot);

        public IEnumerable<VolumeLock> Holds => After.VolumesOn(Node.Id)
            .Where(copy => Volumes.Contains(copy.Name) && copy.Lock is { StopsTasks: true }).Select(copy => copy.Lock!);

        /// <summary>A decision cannot know of a later failure, but it must conflict with a later voluntary stop.</summary>
        public HashSet<TaskSlot> ReadyPlacesOf(Service service) =>
        [
            .. from task in After.TasksOf(service.Id).Values
               where IsReady(After, task)
                   || (!IsToldToStop(task) && DecidedOn.Task(task.Id) is { } known && IsReady(DecidedOn, known))
               select task.SlotKey,
        ];

        public override string ToString() => $"{After.NameOf(Task)} ({Task.Id}) is stopped ({Task.Eviction?.Reason})";
    }
}
