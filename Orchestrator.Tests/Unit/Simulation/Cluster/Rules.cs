using Orchestrator.Control.Store;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Checks the safety invariants against all hosts and the newest state that any manager has applied.</summary>
internal sealed class Rules(SimulatedCluster cluster)
{
    /// <summary>Time units without a heartbeat after which a node may be marked down.</summary>
    private static readonly long MinDownGap = HostClock.Units(Defaults.HeartbeatPeriod * (Defaults.HeartbeatGrace - 1));

    private readonly Dictionary<ulong, Manager> _leaders = [];
    private readonly Dictionary<string, ServiceTask> _known = new(StringComparer.Ordinal);

    /// <summary>Tasks whose node was once marked down. They may have kept running beside their replacements.</summary>
    private readonly HashSet<string> _onceLost = new(StringComparer.Ordinal);

    /// <summary>Tasks that were to move to another node once their replacements run.</summary>
    private readonly HashSet<string> _moved = new(StringComparer.Ordinal);

    /// <summary>By node: the time of the last heartbeat that a current leader has received.</summary>
    private readonly Dictionary<string, long> _heardAt = new(StringComparer.Ordinal);

    /// <summary>Tasks that the destroyed managers may have stopped, although the restored state wants them.</summary>
    private readonly HashSet<string> _ofLostLog = new(StringComparer.Ordinal);

    private ulong _seen;

    /// <summary>The newest state that any manager has applied.</summary>
    public StateSnapshot State { get; private set; } = StateSnapshot.Empty;

    public OwnDataChecker OwnData { get; } = new();

    public void Leads(Manager manager, ulong term)
    {
        cluster.Trace(() => $"{manager.Address} leads in term {term}");
        Require(_leaders.TryAdd(term, manager), "one leader acts in a term", () => $"{manager.Address} in term {term}");
    }

    /// <summary>The next managers start from a backup, so they may fill the slot of any task that runs now.</summary>
    public void ForgetLog()
    {
        (State, _seen) = (StateSnapshot.Empty, 0);
        _leaders.Clear();
        _onceLost.UnionWith(_known.Keys);
        _ofLostLog.UnionWith(_known.Keys);
    }

    /// <summary>Records a heartbeat if the newest leader received it.</summary>
    public void Heard(NodeId node, ulong term)
    {
        if (_leaders.Keys.Max() == term)
            _heardAt[node.Value] = cluster.Time.Now;
    }

    /// <summary>Checks a leader's decision. Heartbeats may resume before it commits, which can take any time.</summary>
    public void Proposed(Office leader, Transaction transaction)
    {
        if (_leaders.Keys.Max() != leader.Term)
            return; // it cannot commit
        foreach (var node in transaction.Changes.Select(change => change.Value).OfType<Node>())
        {
            var silence = cluster.Time.Now - _heardAt.GetValueOrDefault(node.Key);
            Require(!node.IsDown || leader.State.Node(node.Id) is not { IsDown: false } || silence >= MinDownGap,
                "only silent nodes are down", () => $"{node.Id} was heard of {(double)silence / HostClock.Second} s ago");
        }
    }

    /// <summary>Checks an entry when the first manager applies it.</summary>
    public void Applied(Manager manager, ulong index)
    {
        if (index != _seen + 1)
            return;
        _seen = index;
        if (manager.Store.ChangeSince(State.Index) is not { } change)
            return;
        var before = State;
        State = change.Snapshot;
        foreach (var observer in cluster.Observers)
            observer(before, State);
        foreach (var key in change.Keys ?? AllKeys(before).Union(AllKeys(State)))
            if (key.Table == Table.Tasks)
                Check(before, before.Tasks.GetValueOrDefault(key.Key), State.Tasks.GetValueOrDefault(key.Key));
            else if (key.Table == Table.Nodes && State.Nodes.TryGetValue(key.Key, out var node))
                Check(before.Nodes.GetValueOrDefault(key.Key), node);
            else if (key.Table == Table.StackRevisions && State.All(StoredKinds.StackRevisions).TryGetValue(key.Key, out var revision))
                cluster.Trace(() => $"stack revision {revision.Number} {revision.RollbackTo}: {revision.Deployment?.State} {revision.Deployment?.Message}");
            else if (key.Table == Table.Services)
                Note(State.Services.GetValueOrDefault(key.Key), key.Key);
    }

    public void Started(Host host, Container container)
    {
        var task = _known[container.TaskId.Value];
        RequireSingleWriter(task, container);
        if (host.Storage is null)
            OwnData.Started(host.Id, task, container.Assignment);
        var beside = cluster.Hosts.SelectMany(other => other.Runtime.Running)
            .Where(other => other != container && !_onceLost.Contains(other.TaskId.Value)
                && _known[other.TaskId.Value] is var known && known.ServiceId == task.ServiceId && known.SlotKey == task.SlotKey)
            .Select(other => _known[other.TaskId.Value]).ToArray();
        Require(beside.Length == 0 || _onceLost.Contains(task.Key) || (beside.Length == 1 && MayOverlap(beside[0])),
            "a slot runs no more than its update order allows",
            () => $"{Show(task)} starts beside {string.Join(" and ", beside.Select(Show))}");
        var memory = host.Runtime.Running.Sum(running =>
            running.Assignment.Template.Resources?.Reservations?.MemoryBytes ?? 0);
        Require(memory <= Host.Memory, "no host runs more than it can", () => $"{host.Id} runs {memory} bytes with {Show(task)}");
    }

    /// <summary>Called when an agent stops a container.</summary>
    public void Stops(Host host, Container container)
    {
        if (_ofLostLog.Contains(container.TaskId.Value))
            return;
        var task = State.Tasks.GetValueOrDefault(container.TaskId.Value);
        Require(task is null || task.Desired > TaskState.Complete || task.Status.State.IsTerminal()
                || task.Suspension is not null || task.Status.Suspension?.Phase == SuspensionPhase.Stopping
                || container.Health == ContainerHealth.Unhealthy, "only what is to stop is stopped",
            () => $"{host.Id} stops {Show(task!)}");
    }

    /// <summary>
    /// The predecessor has the same slot in a service of the same name, which may have been removed and created again. A start that
    /// was allowed while the predecessor's node was down cannot be recalled in time when that node returns.
    /// </summary>
    private void RequireSingleWriter(ServiceTask task, Container container)
    {
        if (container.Assignment.Template.Container.Mounts.All(mount => mount.ReadOnly) || _onceLost.Contains(task.Key)
            || State.SpecOf(task).Update?.Order == UpdateOrder.StartFirst)
            return;
        var predecessor = cluster.Hosts.SelectMany(host => host.Runtime.Running)
            .Where(other => other != container && other.Assignment.ServiceName == container.Assignment.ServiceName)
            .Where(other => other.Assignment.Namespace == container.Assignment.Namespace)
            .Select(other => _known[other.TaskId.Value])
            .FirstOrDefault(other => other.SlotKey == task.SlotKey && (other.NodeId == task.NodeId || !_onceLost.Contains(other.Key)));
        Require(predecessor is null, "no second writer", () => $"{Show(task)} starts beside {Show(predecessor!)}");
    }

    private static void Require(bool holds, string rule, Func<string> because) => SafetyViolation.Unless(holds, rule, because);

    private void Check(StateSnapshot before, ServiceTask? old, ServiceTask? now)
    {
        if (now is null)
        {
            cluster.Trace(() => $"{Show(old!)} is forgotten");
            Require(old!.NodeId is null || old.Status.State.IsTerminal(), "no task is forgotten before its end", () => Show(old));
            Require(_onceLost.Contains(old.Key) || !IsRunning(old), "no task is forgotten while it runs", () => Show(old));
            return;
        }
        _known[now.Key] = now;
        if (now.Eviction is { IsGraceful: true })
            _moved.Add(now.Key);
        cluster.Trace(() => Show(now));
        if (now.NodeId is { } node)
        {
            OwnData.Placed(now, State.SpecOf(now).Name);
            Require(State.AllocatedOn(node).MemoryBytes <= Host.Memory, "no node is promised more than it has",
                () => $"{node} with {Show(now)}");
        }
        if (old is null)
            return;
        Require(now.Desired >= old.Desired, "desired states only grow", () => $"{Show(old)}, then {Show(now)}");
        Require(now.Status.State == old.Status.State || (now.Status.State > old.Status.State && !old.Status.State.IsTerminal()),
            "observed states only grow", () => $"{Show(old)}, then {Show(now)}");
        Require(!UnexplainedStops.Is(before, old, State, now), "what runs well is stopped for a reason", () => Show(now));
    }

    private void Check(Node? old, Node now)
    {
        foreach (var label in old?.Spec.Labels.Keys.Except(now.Spec.Labels.Keys) ?? [])
            _moved.UnionWith(State.TasksOn(now.Id).Values.Where(task => NeedsLabel(task, label)).Select(task => task.Key));
        if (old?.Status.State == now.Status.State && old.Spec.Availability == now.Spec.Availability)
            return;
        cluster.Trace(() => $"{now.Id} is {now.Status.State} {now.Status.Message}, {now.Spec.Availability}");
        if (now.Status.State != NodeState.Down || old is null || old.Status.State == NodeState.Down)
            return;
        foreach (var task in State.TasksOn(now.Id).Values.Where(task => !task.Status.State.IsTerminal()))
            _onceLost.Add(task.Key);
    }

    private static IEnumerable<ChangedKey> AllKeys(StateSnapshot state) =>
        state.Tasks.Keys.Select(key => new ChangedKey(Table.Tasks, key))
            .Concat(state.Nodes.Keys.Select(key => new ChangedKey(Table.Nodes, key)));

    private void Note(Service? service, string id) => cluster.Trace(() => service is null
        ? $"service {id} is removed"
        : $"service {service.UniqueName}: {service.Spec.Mode.Kind} {service.Spec.Mode.Replicas} of "
            + $"{service.Spec.Template.Container.Image}, revision "
            + $"{service.Revision}, template {service.TemplateRevision}, {service.UpdateStatus?.State} {service.UpdateStatus?.Message}");

    /// <summary>A task that an update has kept is subject to the constraints of the service's current spec.</summary>
    private bool NeedsLabel(ServiceTask task, string label) => new[] { State.SpecOf(task), State.Service(task.ServiceId)?.Spec }
        .SelectMany(spec => spec?.Template.Placement?.Constraints ?? [])
        .Any(constraint => constraint.StartsWith($"node.labels.{label}==", StringComparison.Ordinal));

    private bool IsRunning(ServiceTask task) =>
        cluster.Hosts.Any(host => host.Runtime.Running.Any(container => container.TaskId == task.Id));

    /// <summary>Whether the task is updated or moved start-first, so that it may overlap its replacement.</summary>
    private bool MayOverlap(ServiceTask first) =>
        (State.SpecOf(first).Update?.Order ?? (_moved.Contains(first.Key) ? UpdateOrder.StartFirst : UpdateOrder.StopFirst))
            == UpdateOrder.StartFirst;

    private string NameOf(ServiceTask task) =>
        State.Service(task.ServiceId)?.UniqueName ?? task.ServiceId.Value;

    private string Show(ServiceTask task) =>
        $"task {task.Id.Value[..6]} {NameOf(task)}.{task.Run}/{task.Slot}{task.PinnedNode} revision {task.Revision} "
        + $"{task.Desired}/{task.Status.State} on {task.NodeId} {task.Eviction?.Reason} {task.Status.Error} "
        + $"{task.Suspension?.Reason} {task.Status.Suspension?.Phase}";
}
