namespace Orchestrator.Control.Queues;

/// <summary>A namespace's queue under weighted dominant resource fairness (DRF), as in Kueue. It includes the tasks
/// admitted in this scheduling cycle. A queue above its guarantee (nominal quota) is borrowing.</summary>
/// <param name="ns">the namespace in its stored form</param>
internal sealed class QueueShare(string ns, QueueSettings settings, IReadOnlyDictionary<string, long> capacity)
{
    private readonly Dictionary<string, double> _allocated = new(StringComparer.Ordinal);
    private readonly Dictionary<string, double> _allocatedAfterStops = new(StringComparer.Ordinal);
    private readonly Dictionary<string, double> _guaranteed = new(StringComparer.Ordinal);

    public string Name => Namespaces.FromStored(ns);

    public QueueSettings Settings => settings;

    public int Weight => settings.Weight ?? QueueSettings.DefaultWeight;

    public double WeightedShare { get; private set; }

    /// <summary>The queue has allocated resources, or has a pending task that requests some.</summary>
    public bool IsActive { get; set; }

    public IEnumerable<string> Resources => _allocated.Keys.Union(_guaranteed.Keys);

    /// <summary>Includes stopping tasks, so that a long grace period gives a queue no extra capacity.</summary>
    public double Allocated(string resource) => _allocated.GetValueOrDefault(resource);

    public double Guaranteed(string resource) => _guaranteed.GetValueOrDefault(resource);

    public void Guarantee(string resource, long amount) => _guaranteed[resource] = amount;

    /// <summary>Sets the initial allocation. Call it once per resource, before any other use.</summary>
    public void Load(string resource, double allocated, double stopping)
    {
        (_allocated[resource], _allocatedAfterStops[resource]) = (allocated, allocated - stopping);
        WeightedShare = Math.Max(WeightedShare, ShareOf(resource, allocated));
        IsActive = true;
    }

    /// <summary>Counts a task that was placed, or for which capacity was reserved.</summary>
    public void Admit(ImmutableArray<ResourceAmount> requested)
    {
        WeightedShare = WeightedShareWith(requested, tasks: 1);
        foreach (var (resource, amount) in requested)
            _allocated[resource] = Allocated(resource) + amount;
    }

    public void Evict(ImmutableArray<ResourceAmount> requested)
    {
        foreach (var (resource, amount) in requested)
            _allocatedAfterStops[resource] = _allocatedAfterStops.GetValueOrDefault(resource) - amount;
    }

    public double WeightedShareWith(ImmutableArray<ResourceAmount> requested, int tasks)
    {
        var share = WeightedShare;
        foreach (var (resource, amount) in requested)
            share = Math.Max(share, ShareOf(resource, Allocated(resource) + (amount * tasks)));
        return share;
    }

    /// <summary>The rank of the queue's next task, assuming that <paramref name="earlier"/> tasks precede it.</summary>
    public QueueRank RankFor(ImmutableArray<ResourceAmount> requested, int earlier)
    {
        var guaranteeUsed = 0.0;
        foreach (var (resource, amount) in requested)
        {
            var guaranteed = Guaranteed(resource);
            guaranteeUsed = guaranteed > 0
                ? Math.Max(guaranteeUsed, (Allocated(resource) + (amount * earlier)) / guaranteed)
                : double.PositiveInfinity;
        }
        return guaranteeUsed < 1
            ? new(IsBorrowing: false, guaranteeUsed)
            : new(IsBorrowing: true, WeightedShareWith(requested, earlier));
    }

    public bool FitsGuarantee(ImmutableArray<ResourceAmount> requested) =>
        requested.All(need => Allocated(need.Resource) + need.Amount <= Guaranteed(need.Resource));

    /// <summary>Whether other queues may preempt its tasks: for some resource, it exceeds both its guarantee and the
    /// given weighted share.</summary>
    public bool HasSurplus(double share) => !settings.IsProtected
        && _allocatedAfterStops.Any(pair => pair.Value > Guaranteed(pair.Key) && ShareOf(pair.Key, pair.Value) > share);

    /// <summary>Whether the queue keeps its guarantee and the given weighted share after losing the amount.</summary>
    public bool CanSpare(string resource, double amount, double share)
    {
        var remaining = _allocatedAfterStops.GetValueOrDefault(resource) - amount;
        return remaining >= Guaranteed(resource) && ShareOf(resource, remaining) >= share;
    }

    /// <summary>The dominant share without the tasks that are stopping or evicted.</summary>
    public double RetainedShare() =>
        _allocatedAfterStops.Select(pair => ShareOf(pair.Key, pair.Value)).DefaultIfEmpty().Max();

    /// <summary>The weighted share of one resource. One division, so that equal fractions compare as equal.</summary>
    private double ShareOf(string resource, double amount) =>
        capacity.TryGetValue(resource, out var total) && total > 0 ? amount / ((double)total * Weight) : 0;
}

/// <summary>The queue with the lowest rank admits a task next. Queues within their guarantee come first, ordered by the
/// used fraction of it, which they store in <c>WeightedShare</c>. Borrowing queues follow, by dominant share.</summary>
internal readonly record struct QueueRank(bool IsBorrowing, double WeightedShare) : IComparable<QueueRank>
{
    public int CompareTo(QueueRank other) =>
        (IsBorrowing, WeightedShare).CompareTo((other.IsBorrowing, other.WeightedShare));
}
