using System.Globalization;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Control.Volumes.Moves;

/// <summary>The local volumes that must move together because the same tasks mount them. Simulates the move to check
/// that another node accepts them. Each <see cref="Volume"/> is one node's copy of a volume. Pure.</summary>
public sealed class MoveGroup
{
    private const int MaxVolumes = 100;

    private readonly StateSnapshot _state;
    private readonly VolumeUsers _users;
    private readonly DateTimeOffset _now;
    private readonly List<Volume> _copies;

    /// <summary>For each replica (service and slot), a stand-in for the task that would start on the target.</summary>
    private readonly Dictionary<(ServiceId, int), ServiceTask> _simulatedTasks = [];

    private ServiceTask? _globalTask;

    public MoveGroup(StateSnapshot state, IEnumerable<Volume> copies, DateTimeOffset now)
    {
        (_state, _users, _now, _copies) = (state.AllNamespaces, new(state), now, [.. copies]);
        var changeSet = new VolumeChangeSet(_state, now);
        // A transitive closure: the list grows while it is read, because AddTask appends a task's other volumes.
        for (var at = 0; at < _copies.Count; at++)
        {
            _copies.AddRange(CoMountedByRemovedServices(_copies[at]));
            foreach (var task in TasksThatFollow(_copies[at]))
                AddTask(task, changeSet);
        }
    }

    public IReadOnlyList<Volume> Copies => _copies;

    public IEnumerable<Service> Services => _simulatedTasks.Values.DistinctBy(task => task.ServiceId)
        .Select(task => _state.Service(task.ServiceId)!);

    public static string? NodeProblem(Node? node, string hostname) => node switch
    {
        null => $"node {hostname} was removed from the cluster",
        { IsReady: false } => $"node {hostname} is {node.Status.State.Name()}",
        { IsOutdated: true } => $"node {hostname} {node.OutdatedReason}",
        _ when !node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes) =>
            $"the runtime of node {hostname} has no volumes",
        _ => null,
    };

    /// <returns>why the copies cannot leave their node; null if they can</returns>
    public string? SourceProblem()
    {
        if (_copies.Count > MaxVolumes)
            return $"more than {MaxVolumes} volumes would have to move together";
        if (_globalTask is not null)
            return $"the global service {_state.SpecOf(_globalTask).Name} uses it, and its tasks cannot change nodes";
        if (_copies.Select(CopyProblem).FirstOrDefault(problem => problem is not null) is { } copyProblem)
            return copyProblem;
        var source = _state.Node(_copies[0].NodeId);
        var nodeProblem = NodeProblem(source, _copies[0].Hostname);
        var isLost = source is not { IsDown: false };
        return isLost ? $"{nodeProblem}: {VolumeAdvice.Lost(EngineNames.Arguments(_copies[0].Name))}" : nodeProblem;
    }

    private string? CopyProblem(Volume copy)
    {
        if (_users.IsMissing(copy) || !copy.IsCreated)
            return $"volume {copy.DisplayName} does not exist on node {copy.Hostname}";
        if (copy.Owner is { Slot: 0 } owner)
            return $"volume {copy.DisplayName} belongs to the task of the global service {owner.Service} on node "
                + $"{copy.Hostname}, which cannot change nodes";
        // After a cluster restore, a node that has not reported yet may have newer data, which the move would replace.
        if (new PendingReports(_state, _now).ReasonToWait(copy.Name, failsOver: false) is { } pending)
            return pending;
        if (_users.StandaloneUserOf(copy) is { } container)
            return $"container {container} uses volume {copy.DisplayName}, and cannot follow it: remove that container "
                + "first";
        return null;
    }

    /// <summary>Runs the scheduler's filters on the state as it would be after the move.</summary>
    /// <returns>null if the node accepts the copies and all their tasks</returns>
    public string? TargetProblem(Node target)
    {
        var name = target.Description.Hostname;
        if (NodeProblem(target, name) is { } nodeProblem)
            return nodeProblem;
        if (!target.IsSchedulable)
            return $"node {name} accepts no tasks: see swarmnet explain node {name}";
        var changeSet = new VolumeChangeSet(_state, _now);
        foreach (var copy in _copies)
        {
            if (changeSet.ActiveOn(copy.Name, target.Id) is not null)
                return $"node {name} has a copy of volume {copy.DisplayName} of its own: see swarmnet volume ls"
                    + Namespaces.Flag(copy.Namespace);
            // Simulates a completed cutover, with a placeholder for the move's lock.
            var moveLock = new VolumeLock { Table = Table.VolumeMoves, Operation = "trial", Reason = "" };
            VolumeCutover.Complete(changeSet, VolumeCutover.Begin(changeSet, copy.Name, target, moveLock), [copy]);
        }
        var runningTasks = _copies.SelectMany(copy => VolumeLocks.UsersOf(_state, copy)).DistinctBy(task => task.Id);
        return PlacementProblem(Apply(_state, [.. changeSet.Changes, .. runningTasks.Select(Change.Delete)]), target);
    }

    /// <summary>Adds a simulated task for this task's slot, and the other volumes that it mounts on the node.</summary>
    private void AddTask(ServiceTask task, VolumeChangeSet changeSet)
    {
        if (_state.Service(task.ServiceId) is not { } service)
            return;
        if (service.Spec.Mode.IsGlobal)
        {
            _globalTask = task;
            return;
        }
        var simulated = SimulatedTask(service, task.Slot);
        _simulatedTasks.TryAdd((service.Id, task.Slot), simulated);
        foreach (var mount in VolumeMounts.Of(_state, task).AddRange(VolumeMounts.Of(_state, simulated)))
            if (changeSet.ActiveOn(mount.Name, _copies[0].NodeId) is { } other
                && !_copies.Exists(copy => copy.Name == other.Name))
                _copies.Add(other);
    }

    /// <summary>Places the tasks one by one, so that each sees the earlier ones. Dependent tasks come last.</summary>
    private string? PlacementProblem(StateSnapshot state, Node target)
    {
        var name = target.Description.Hostname;
        foreach (var task in _simulatedTasks.Values.OrderBy(task => Dependencies.Of(_state.SpecOf(task)).Length))
        {
            var revision = state.Revision(task.ServiceId, task.Revision)!;
            if (IsScaledDown(task))
            {
                if (!NodeEligibility.Allows(target, revision.Spec))
                    return $"node {name} does not meet the placement constraints of service {revision.Spec.Name}";
                continue;
            }
            if (new Explainer(state, _now).VerdictOf(revision, target, task) is RejectedNode rejection)
                return $"node {name} cannot take task {state.NameOf(task)} ({rejection.Detail}): {rejection.Remedy}";
            if (!revision.Spec.Mode.IsJob)
                state = Apply(state, [Change.Create(task with { NodeId = target.Id })]);
        }
        return null;
    }

    private static StateSnapshot Apply(StateSnapshot state, ImmutableArray<Change> changes) =>
        StateStore.After(state, new Transaction { Changes = changes }, out var rejection)
        ?? throw new InvariantException($"a trial move is valid, but was refused: {rejection}");

    /// <summary>A slot that was scaled down keeps its data, but needs no resources or ports.</summary>
    private bool IsScaledDown(ServiceTask simulated) => !_state.SpecOf(simulated).Mode.IsJob
        && !_state.ActiveTasksOf(simulated.ServiceId).Any(task => task.Slot == simulated.Slot);

    /// <summary>The volumes that a removed service mounted with this one. A redeployment needs them together.</summary>
    private Volume[] CoMountedByRemovedServices(Volume copy)
    {
        var slots = copy.Slots.RemoveAll(slot => _state.ServiceOfSlot(copy, slot) is not null);
        if (slots.IsEmpty)
            return [];
        return _state.VolumesOn(copy.NodeId).Where(other => other.IsActive && other.Namespace == copy.Namespace
            && other.Slots.Any(slots.Contains) && !_copies.Exists(known => known.Name == other.Name)
            && !DrainMoves.IsMissingAndUnused(_state, other)).ToArray();
    }

    /// <summary>The tasks that must follow the copy: those that mount it or will once they are scheduled, those that
    /// may have it open through another task, and a simulated task per slot with data, even if scaled down.</summary>
    private IEnumerable<ServiceTask> TasksThatFollow(Volume copy)
    {
        var mayHaveItOpen = VolumeLocks.UsersOf(_state, copy).Where(VolumeMounts.NeedsVolumes);
        var simulated =
            from slot in copy.Slots
            let service = _state.ServiceOfSlot(copy, slot)
            where service is { Spec.Mode.IsGlobal: false }
            let number = int.Parse(slot[(slot.LastIndexOf('.') + 1)..], CultureInfo.InvariantCulture)
            let task = SimulatedTask(service, number)
            where VolumeMounts.Of(_state, task).Any(mount => mount.Name == copy.Name)
            select task;
        return _users.UsersOf(copy).Concat(mayHaveItOpen).Concat(simulated);
    }

    private static ServiceTask SimulatedTask(Service service, int slot) => new()
    {
        Id = new TaskId($"trial-{service.Id}-{slot}"), ServiceId = service.Id, Revision = service.TemplateRevision,
        Slot = slot, Status = new TaskStatus { State = TaskState.Assigned },
    };
}
