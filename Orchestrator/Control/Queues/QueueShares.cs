using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Queues;

/// <summary>Divides the cluster's capacity among queues, one per namespace, by dominant resource fairness.</summary>
/// <remarks>For speed, it reads reservation totals, and individual tasks only on down or drained nodes.</remarks>
public sealed class QueueShares
{
    private static readonly QueueSettings DefaultSettings = new();

    private readonly Dictionary<string, QueueShare> _queues = new(StringComparer.Ordinal);

    public QueueShares(StateSnapshot state, IEnumerable<ServiceSpec> pendingTaskSpecs)
    {
        Capacity = CapacityOf(state);
        foreach (var definition in state.All(StoredKinds.Namespaces).Values)
        {
            var ns = Namespaces.ToStored(definition.Name);
            _queues.Add(ns, new(ns, definition.Queue ?? DefaultSettings, Capacity));
        }
        _queues.TryAdd("", new("", DefaultSettings, Capacity)); // the default namespace
        LoadAllocations(state);
        LoadGuarantees();
        foreach (var spec in pendingTaskSpecs)
            if (Of(spec.Namespace) is { IsActive: false } queue)
                queue.IsActive = !ResourceAmount.Of(spec).IsEmpty;
        ActiveWeight = All.Where(queue => queue.IsActive).Sum(queue => queue.Weight);
    }

    /// <summary>The cluster's total of each resource, by resource name.</summary>
    public IReadOnlyDictionary<string, long> Capacity { get; }

    internal IEnumerable<QueueShare> All => _queues.Values;

    /// <summary>The total weight of the active queues: those whose tasks hold or wait for resources.</summary>
    public int ActiveWeight { get; }

    /// <summary>Each active queue's dominant share divided by its weight, if all get their fair share.</summary>
    public double FairWeightedShare => 1.0 / Math.Max(1, ActiveWeight);

    public static bool AreEnabled(StateSnapshot state) =>
        state.All(StoredKinds.Namespaces) is { IsEmpty: false } all && all.Values.Any(ns => ns.Queue is not null);

    public static Dictionary<string, long> CapacityOf(StateSnapshot state)
    {
        var capacity = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var node in state.Nodes.Values.Where(AddsCapacity))
        {
            var resources = Capacities.Of(node.Description, state.Overcommit);
            Add(ResourceNames.Cpu, resources.NanoCpus);
            Add(ResourceNames.Memory, resources.MemoryBytes);
            if (!resources.Generic.IsEmpty)
                foreach (var kind in resources.Generic.Select(item => item.Kind).Distinct(StringComparer.Ordinal))
                    Add(ResourceNames.OfGeneric(kind), NodeAllocator.TotalOf(kind, resources));
        }
        return capacity;

        void Add(string resource, long amount) =>
            capacity[resource] = long.CreateSaturating((Int128)capacity.GetValueOrDefault(resource) + amount);
    }

    /// <summary>A paused node counts, because its tasks keep running.</summary>
    public static bool AddsCapacity(Node node) => !node.IsDown && node.Spec.Availability != Availability.Drain;

    /// <param name="ns">"" for the default namespace</param>
    internal QueueShare Of(string ns) => _queues.Entry(ns) ??= new(ns, DefaultSettings, Capacity);

    /// <summary>Excludes tasks on down or drained nodes, which would otherwise use up their queue's share.</summary>
    private void LoadAllocations(StateSnapshot state)
    {
        var reservations = new ReservationTable(state.Reservations);
        foreach (var id in state.AllocatedByNode.Keys)
            if (state.Nodes.GetValueOrDefault(id) is not { } node || !AddsCapacity(node))
                foreach (var task in state.TasksOn(new NodeId(id)).Values.Where(TaskTable.OccupiesNode))
                    reservations.Replace(task, null, state.ByService[task.ServiceId.Value].Revisions);
        foreach (var (key, amount) in reservations.ToImmutable())
        {
            var slash = key.IndexOf('/', StringComparison.Ordinal); // namespace/resource
            Of(key[..slash]).Load(key[(slash + 1)..], amount.Total, amount.Stopping);
        }
    }

    /// <summary>Grants the listed guarantees, and then the implied ones from the remaining capacity. A queue's
    /// smallest listed share applies to the resources that it does not list: 50% of the CPUs and 25% of the GPUs
    /// imply 25% of the memory. Guarantees that exceed the capacity are scaled down proportionally.</summary>
    private void LoadGuarantees()
    {
        QueueShare[] guaranteed = [.. All.Where(queue => !queue.Settings.Guarantees.IsEmpty)];
        foreach (var (resource, total) in Capacity)
        {
            var (listed, implied) = (new List<(QueueShare, long)>(), new List<(QueueShare, long)>());
            foreach (var queue in guaranteed)
                if (queue.Settings.Guarantees.FirstOrDefault(item => item.Resource == resource) is { } guarantee)
                    listed.Add((queue, AmountOf(guarantee, total)));
                else
                    implied.Add((queue, ImpliedAmount(queue, total)));
            var remainder = total - Distribute(resource, listed, total);
            Distribute(resource, implied, remainder);
        }
    }

    private static long AmountOf(ResourceGuarantee guarantee, long capacity) => guarantee.IsRelative
        ? (long)((Int128)capacity * guarantee.Amount / ResourceGuarantee.FullShare)
        : guarantee.Amount;

    private long ImpliedAmount(QueueShare queue, long total) => queue.Settings.Guarantees
        .Where(item => item.Amount > 0 && Capacity.GetValueOrDefault(item.Resource) > 0)
        .Select(item => item.IsRelative ? AmountOf(item, total)
            : (long)((Int128)total * item.Amount / Math.Max(item.Amount, Capacity[item.Resource]))) // at most 100%
        .DefaultIfEmpty().Min();

    /// <returns>the part of <paramref name="available"/> that was given</returns>
    private static long Distribute(string resource, List<(QueueShare Queue, long Amount)> requested, long available)
    {
        var sum = requested.Aggregate(Int128.Zero, (all, item) => all + item.Amount);
        foreach (var (queue, amount) in requested)
            queue.Guarantee(resource, sum <= available ? amount : (long)((Int128)amount * available / sum));
        return (long)Int128.Min(sum, available);
    }
}
