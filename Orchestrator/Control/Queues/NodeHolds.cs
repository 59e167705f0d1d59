using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;

namespace Orchestrator.Control.Queues;

/// <summary>Holds a node for a large pending task, so that small tasks cannot starve it by taking the capacity that
/// finishing jobs free there. Each namespace is a queue, as in Kueue, and has at most one hold.</summary>
/// <remarks>A hold is stored on its task as a <see cref="Nomination"/> with <c>IsHold</c> set. It resembles
/// <c>nominatedNodeName</c>, but evicts nothing. A <see cref="Candidate"/> is a node with its allocation.</remarks>
internal sealed class NodeHolds
{
    private const int NodesPerHold = 10; // at most a tenth of the nodes are held, but one hold is always allowed

    private static readonly TimeSpan MinPendingTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxDuration = TimeSpan.FromHours(1);

    /// <summary>After a hold has expired, its queue gets no new one for this long.</summary>
    private static readonly TimeSpan QueueCooldown = TimeSpan.FromMinutes(10);

    private readonly SchedulingCycle _cycle;
    private readonly Dictionary<string, TaskId> _holderByNamespace = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inCooldown = new(StringComparer.Ordinal);
    private readonly List<Reservation> _reservations = []; // of the holds that this cycle has started or renewed

    /// <summary>Reads the stored holds. An expired one is stored again until its cooldown ends, so that a new leader
    /// sees the cooldown too.</summary>
    public NodeHolds(SchedulingCycle cycle)
    {
        _cycle = cycle;
        foreach (var task in cycle.Tasks)
        {
            if (task.Nomination is not { IsHold: true } hold)
                continue;
            var age = cycle.Now - hold.At;
            if (age.Duration() < MaxDuration) // the age is negative if the previous leader's clock was ahead
                _holderByNamespace.TryAdd(NamespaceOf(task), task.Id);
            else if (age >= MaxDuration && age < MaxDuration + QueueCooldown)
            {
                _inCooldown.Add(NamespaceOf(task));
                cycle.Nominate(task.Id, hold);
                cycle.RequeueAt(hold.At + MaxDuration + QueueCooldown);
            }
        }
    }

    public bool HasHold(ServiceTask task) => task.Nomination is { IsHold: true }
        && _holderByNamespace.TryGetValue(NamespaceOf(task), out var holder) && holder == task.Id;

    public void Release(ServiceTask task)
    {
        if (HasHold(task))
            _holderByNamespace.Remove(NamespaceOf(task));
    }

    /// <summary>Starts or renews the task's hold. An existing hold ends if no node suits the task any more.</summary>
    /// <param name="pending">the identical pending tasks that include this one, and their requirements</param>
    public Nomination? TryHold(PendingGroup pending, ServiceTask task)
    {
        var existing = HasHold(task) ? task.Nomination : null;
        Release(task); // the hold is added again below if it is renewed
        if (pending.Requested.IsEmpty)
            return null;
        var node = existing is null ? NodeForNewHold(pending) : NodeForRenewal(pending, existing);
        if (node is null)
            return null;
        Reserve(pending, node);
        _holderByNamespace.Add(pending.Group.Request.Spec.Namespace, task.Id);
        var hold = new Nomination { Node = node.Node.Id, At = existing?.At ?? _cycle.Now, IsHold = true };
        _cycle.RequeueAt(hold.At + MaxDuration);
        return hold;
    }

    public bool IsHeld(Candidate node) => _reservations.Exists(held => held.Node == node);

    /// <summary>Whether one of the pending tasks would fit on a held node without the hold.</summary>
    public bool Blocks(PendingGroup pending) => _reservations.Exists(held => pending.LacksOnlyResources(held.Node)
        && NodeFilters.FitsWith(
            held.Node.Allocated.With(held.Spec, held.DevicesAndPorts, sign: -1), pending.Group, held.Node));

    /// <summary>Counts the task as allocated on the node, for this cycle. It may get devices and host ports that the
    /// jobs still use. They are also recorded here, so that <see cref="Blocks"/> can subtract them.</summary>
    private void Reserve(PendingGroup pending, Candidate node)
    {
        var afterJobs = AllocatedAfterJobs(pending, node)!;
        var devicesAndPorts = NodeAllocator.Choose(pending.Group, node.Node, afterJobs, skipped: 0, shared: []);
        _cycle.Preemptions.ReserveCapacity(pending.Preemptor, node, afterJobs);
        _reservations.Add(new(node, pending.Group.Request.Spec, devicesAndPorts));
    }

    private string NamespaceOf(ServiceTask task) => _cycle.State.SpecOf(task).Namespace;

    private Candidate? NodeForNewHold(PendingGroup pending)
    {
        var ns = pending.Group.Request.Spec.Namespace;
        var maxHolds = Math.Max(1, _cycle.Table.Count / NodesPerHold); // the table lists the nodes
        if (_inCooldown.Contains(ns) || _holderByNamespace.ContainsKey(ns) || _holderByNamespace.Count >= maxHolds)
            return null;
        return _cycle.IsDueElseRequeue(pending.Since + MinPendingTime) ? ChooseNode(pending) : null;
    }

    private Candidate? NodeForRenewal(PendingGroup pending, Nomination hold) =>
        _cycle.Table.Find(hold.Node) is { } node && pending.LacksOnlyResources(node)
        && AllocatedAfterJobs(pending, node) is not null ? node : ChooseNode(pending);

    /// <summary>Among the nodes whose resources are taken by other tasks, the one with the least shortage.</summary>
    private Candidate? ChooseNode(PendingGroup pending)
    {
        var best = pending.NodesToSearch(_cycle.Table, _cycle.Now, MinPendingTime, out var hasUnsearchedNodes)
            .Where(node => AllocatedAfterJobs(pending, node) is not null && NeedsHold(pending, node))
            .MinBy(node => (Shortage(pending.Group.Request, node), node.TieBreaker));
        if (best is null && hasUnsearchedNodes) // the next search covers other nodes
            _cycle.RequeueAt(_cycle.Now + MinPendingTime);
        return best;
    }

    /// <summary>A hold is needed only if a job could end without making enough room for the task. Smaller tasks would
    /// take the capacity that this job frees, while the task waits for further jobs to end.</summary>
    private bool NeedsHold(PendingGroup pending, Candidate node) => JobsOn(node).Any(job =>
        !ResourceAmount.Of(job.Spec).IsEmpty
        && !NodeFilters.FitsWith(job.SubtractFrom(node.Allocated), pending.Group, node));

    /// <returns>the node's allocation once its jobs have ended; null if the task would not fit even then</returns>
    private NodeAllocation? AllocatedAfterJobs(PendingGroup pending, Candidate node)
    {
        var allocated = PlacedTask.SubtractAll(JobsOn(node), node.Allocated);
        return NodeFilters.FitsWith(allocated, pending.Group, node) ? allocated : null;
    }

    private IEnumerable<PlacedTask> JobsOn(Candidate node) =>
        _cycle.Preemptions.PlacedTasks.Of(node.Node).Where(placed => placed.Record.IsOfJob());

    /// <summary>The missing fraction of the scarcest resource that the task requests.</summary>
    private static double Shortage(SchedulingRequest request, Candidate node)
    {
        var (allocated, capacity) = (node.Allocated, node.Capacity);
        return request.Generic.Select(each => Missing(each.Count, NodeAllocator.FreeOf(each.Kind, capacity, allocated)))
            .Append(Missing(request.NanoCpus, capacity.NanoCpus - allocated.NanoCpus))
            .Append(Missing(request.MemoryBytes, capacity.MemoryBytes - allocated.MemoryBytes)).Max();

        static double Missing(long requested, long free) => requested == 0 ? 0 : 1 - ((double)free / requested);
    }

    private sealed record Reservation(Candidate Node, ServiceSpec Spec, TaskAllocation? DevicesAndPorts);
}
