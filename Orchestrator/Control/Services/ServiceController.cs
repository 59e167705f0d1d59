using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>Reconciles a service whenever it, one of its tasks, or one of their nodes changes.</summary>
public sealed class ServiceController : IController
{
    private readonly ServiceIndex _index = new();

    /// <summary>The services that needed no change at their last reconciliation.</summary>
    private readonly HashSet<ServiceId> _steady = [];

    /// <summary>The services with a task that must move, but stays until another node can run it.</summary>
    private readonly HashSet<string> _awaitingNode = new(StringComparer.Ordinal);

    /// <summary>By removed service, the removed services that wait for the end of its own wait.</summary>
    private readonly Dictionary<ServiceId, HashSet<string>> _nextInChain = [];

    public string Name => "services";

    public TableSet Watches { get; } =
        new(Table.Clusters, Table.Nodes, Table.Services, Table.Tasks, Table.Autoscalers, Table.Revisions);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        _index.Update(change, before);
        if (change.Keys is { } keys)
            return keys.SelectMany(key => Affected(key, change.Snapshot, before));
        _nextInChain.Clear();
        return change.Snapshot.ServicesWithHistory; // includes removed services that still have tasks to stop
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var id = new ServiceId(key);
        var decision = ServiceReconciler.Decide(context, id, out var isSteady, out var awaitsNode);
        if (isSteady)
            _steady.Add(id);
        else
            _steady.Remove(id);
        if (awaitsNode)
            _awaitingNode.Add(key);
        else
            _awaitingNode.Remove(key);
        if (context.State.Service(id) is null
            && context.State.RevisionsOf(id).LastOrDefault() is { DeferredStop: not null } last
            && RemovalOrder.WaitingDependentOf(context.State, last) is { } dependent
            && !_nextInChain.TryAdd(dependent, [key]))
            _nextInChain[dependent].Add(key);
        return ControllerDecision.Of(decision);
    }

    private IEnumerable<string> Affected(ChangedKey key, StateSnapshot now, StateSnapshot before) => key.Table switch
    {
        Table.Services or Table.Autoscalers => [key.Key, .. DependentsOf(new ServiceId(key.Key), now, before)],
        Table.Tasks => AffectedByTask(key.Key, now, before),
        Table.Revisions when before.Revisions.GetValueOrDefault(key.Key) is { DeferredStop: not null } last
            && _nextInChain.Remove(last.ServiceId, out var next) => next,
        Table.Nodes => ServicesOn(new NodeId(key.Key), now, before),
        Table.Clusters when !HasOnlyNumberedNetwork(now.Cluster, before.Cluster) => now.ServicesWithHistory,
        _ => [],
    };

    /// <summary>Each new network changes the cluster's row, which concerns no service.</summary>
    private static bool HasOnlyNumberedNetwork(Cluster? cluster, Cluster? old) => cluster is not null && old is not null
        && Canonical.Same(cluster, old with { Meta = cluster.Meta, LastNetwork = cluster.LastNetwork });

    private IEnumerable<string> AffectedByTask(string key, StateSnapshot now, StateSnapshot before)
    {
        var (task, old) = (now.Tasks.GetValueOrDefault(key), before.Tasks.GetValueOrDefault(key));
        if (task is not null && old is not null)
        {
            if (IsStillRunning(task, old))
                return [];
            // A reconciliation reads all tasks of the service, so one for each step of each start would be quadratic.
            if (_steady.Contains(task.ServiceId) && SteadyService.StaysSteady(now, old, task))
                return DependentsOf(task.ServiceId, now, before);
        }
        return (task ?? old)?.ServiceId is { } id
            ? [id.Value, .. DependentsOf(id, now, before), .. GlobalsToDrain(key, now, before)]
            : [];
    }

    /// <summary>Whether only the status details of a running task changed. This is frequent, and is ignored.</summary>
    private static bool IsStillRunning(ServiceTask task, ServiceTask old) =>
        task.Status.State == TaskState.Running && old.Status.State == TaskState.Running
        && task.Status.Error == old.Status.Error && task.Status.AwaitsMinReady == old.Status.AwaitsMinReady
        // All other fields are equal. The allocation, addresses and restart record are fixed once assigned.
        && task == old with
        {
            Meta = task.Meta, Status = task.Status, Allocation = task.Allocation, Addresses = task.Addresses,
            Restart = task.Restart,
        };

    /// <summary>If the task ended on a draining node, returns the global services, whose tasks stop last.</summary>
    private IReadOnlyCollection<string> GlobalsToDrain(string key, StateSnapshot now, StateSnapshot before)
    {
        if (_index.Global.Count == 0 || now.Tasks.GetValueOrDefault(key)?.Status.State.IsTerminal() == false)
            return [];
        // This tests the node, not NodeEviction.IsBeingDrained, which is false for a task that stayed for its volume.
        var ended = now.Tasks.GetValueOrDefault(key) ?? before.Tasks[key];
        return now.Node(ended.NodeId)?.Spec.Availability == Availability.Drain ? _index.Global : [];
    }

    /// <summary>An update also waits for its indirect jobs (<see cref="JobDependencies"/>).</summary>
    private IEnumerable<string> DependentsOf(ServiceId id, StateSnapshot now, StateSnapshot before)
    {
        var service = now.Service(id) ?? before.Service(id);
        if (service is null || !OneShots.RunsToCompletion(service.Spec))
            return _index.DependentsOf(service);
        var found = new HashSet<string>(StringComparer.Ordinal);
        var pending = new Stack<Service?>([service]);
        while (pending.TryPop(out var next))
            foreach (var key in _index.DependentsOf(next).Where(found.Add))
                pending.Push(now.Services.GetValueOrDefault(key));
        return found;
    }

    /// <summary>The services that a change of the node affects: their tasks may leave it, or go to it.</summary>
    private IEnumerable<string> ServicesOn(NodeId id, StateSnapshot now, StateSnapshot before)
    {
        var (node, old) = (now.Node(id), before.Node(id));
        var hasChanged = node is null || old is null
            || node.Status.State != old.Status.State || node.Status.IsFenced != old.Status.IsFenced
            || node.Spec.Availability != old.Spec.Availability;
        if (!hasChanged && !SchedulingEvents.AffectsEligibility(node!, old!))
            return [];
        var servicesOnNode = now.TasksOn(id).Values.Select(task => task.ServiceId).Distinct();
        return servicesOnNode.SelectMany(service => DependentsOf(service, now, before).Prepend(service.Value))
            .Concat(_index.Global).Concat(_awaitingNode).Distinct(StringComparer.Ordinal);
    }
}
