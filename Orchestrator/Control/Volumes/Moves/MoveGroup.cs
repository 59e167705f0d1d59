using System.Globalization;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes.Paths;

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
            Add(NestedPaths.Around(_state, _copies[at]).Where(copy => NestedPaths.MustMove(_state, copy)));
            foreach (var task in TasksThatFollow(_copies[at]))
                AddTask(task, changeSet);
        }
    }

    /// <summary>The host paths that a user has named, in the form of <see cref="Volume.Name"/>.</summary>
    public ImmutableArray<string> NamedPaths { get; init; } = [];

    public IReadOnlyList<Volume> All => _copies;

    /// <summary>Those to transfer: without the folders that are a part of another copy.</summary>
    public IReadOnlyList<Volume> Copies =>
        field ??= _copies.FindAll(copy => !copy.IsFolder || !_copies.Exists(other => other.Contains(copy)));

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
        if (Copies.Select(CopyProblem).FirstOrDefault(problem => problem is not null) is { } copyProblem)
            return copyProblem;
        var source = _state.Node(_copies[0].NodeId);
        var nodeProblem = NodeProblem(source, _copies[0].Hostname);
        var isLost = source is not { IsDown: false };
        return isLost ? $"{nodeProblem}: {VolumeAdvice.Lost(EngineNames.Arguments(_copies[0].Name))}" : nodeProblem;
    }

    private string? CopyProblem(Volume copy)
    {
        if (_users.IsMissing(copy) || !copy.IsCreated)
            return $"{copy.Subject()} does not exist on node {copy.Hostname}";
        if (copy.HostPath is not null && PathProblem(copy) is { } problem)
            return problem;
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

    private string? PathProblem(Volume copy)
    {
        if (copy.HostPath!.Source.Contains("{{", StringComparison.Ordinal))
            return $"{copy.Subject()} is a template: copy its folders, and run swarmnet volume reset --node NODE "
                + copy.PathArguments();
        if (NestedPaths.IsSharedAcrossNamespaces(_state, copy))
            return $"a service of another namespace shares {copy.Subject()}, and a move would split it: remove that "
                + "mount, or copy the folder, and run swarmnet volume reset --node NODE in each namespace";
        // An absolute path may be a library of terabytes, with other writers.
        var absolute = Copies.Where(one => one is { IsFolder: true, HostPath.Name: "" }).ToList();
        if (absolute.Contains(copy) && !NamedPaths.Contains(copy.Name))
            return $"{copy.Subject()} moves only by name: swarmnet volume move "
                + string.Join(' ', absolute.Select(one => ShellWords.Quote(one.HostPath!.Source)))
                + $" NODE{Namespaces.Flag(copy.Namespace)}";
        return PathCopies.NodeProblem(_state.Node(copy.NodeId));
    }

    /// <returns>why the node cannot get the host path; null if it can</returns>
    private string? PathProblem(Volume copy, Node target)
    {
        if (NestedPaths.Around(_state, copy with { NodeId = target.Id })
            .FirstOrDefault(one => one.IsCreated) is { } own)
            return $"node {own.Hostname} has files of its own for {own.Subject()}: see swarmnet volume ls"
                + Namespaces.Flag(copy.Namespace);
        return PathCopies.NodeProblem(target) ?? (NestedPaths.MovesAsData(_state, copy, NamedPaths)
            ? NestedPaths.ReasonNotToReplace(_state, copy.Name, target.Id)
            : null);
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
        foreach (var copy in Copies)
        {
            if (copy.HostPath is not null && PathProblem(copy, target) is { } pathProblem)
                return pathProblem;
            if (changeSet.ActiveOn(copy.Name, target.Id) is not null)
                return $"node {name} has a copy of {copy.Subject()} of its own: see swarmnet volume ls"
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
        foreach (var one in (ServiceTask[])[task, simulated])
        {
            var node = _copies[0].NodeId;
            Add(VolumeMounts.Of(_state, one).Select(mount => changeSet.ActiveOn(mount.Name, node)).OfType<Volume>());
            if (_state.AllowsNewFields())
                Add(PathCopies.Of(_state, _state.SpecOf(one), one.Slot).Where(copy => copy.NodeId == node));
        }
    }

    private void Add(IEnumerable<Volume> copies) =>
        _copies.AddRange([.. copies.ExceptBy(_copies.Select(copy => copy.Name), copy => copy.Name)]);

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
            && !other.IsFolder && other.Slots.Any(slots.Contains) && !_copies.Exists(known => known.Name == other.Name)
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
            where VolumeMounts.WithPaths(_state, task).Any(mount => mount.Name == copy.Name)
            select task;
        return _users.UsersOf(copy).Concat(mayHaveItOpen).Concat(simulated);
    }

    private static ServiceTask SimulatedTask(Service service, int slot) => new()
    {
        Id = new TaskId($"trial-{service.Id}-{slot}"), ServiceId = service.Id, Revision = service.TemplateRevision,
        Slot = slot, Status = new TaskStatus { State = TaskState.Assigned },
    };
}
