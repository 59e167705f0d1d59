using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Primitives.Collections;
using Orchestrator.Store;
using Orchestrator.Utilization;

namespace Orchestrator.Scheduling.Loads;

/// <summary>
/// Maintains the <see cref="NodeLoad"/> of a table's nodes. It does no work until a run ranks by usage. Every value
/// derives from the state and the snapshot, so a task that was never stored or has ended leaves no load behind.
/// </summary>
internal sealed class NodeLoads(CandidateTable table)
{
    private StateSnapshot _state = StateSnapshot.Empty;
    private UsageSnapshot _usage = UsageSnapshot.Empty;

    // The inputs of the last refresh, and values derived from them.
    private UsageSnapshot? _read;
    private ResourceWeights? _weights;
    private SortedMap<StandaloneContainer>? _standalones;
    private ILookup<NodeId, StandaloneContainer>? _containers;
    private TaskDemands _demands = new(UsageSnapshot.Empty);
    private (double Cpu, double Memory, long Network)? _background;
    private LoadVector _smallest;

    /// <summary>The loads are current, and each further placement of this run must be added.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Rises when the loads of all nodes change, which the table's journal does not record.</summary>
    public int Epoch { get; private set; }

    public void BeginRun(StateSnapshot state, UsageSnapshot? usage) =>
        (_state, _usage, IsActive) = (state.Unscoped, usage ?? UsageSnapshot.Empty, false);

    /// <param name="placed">the earlier placements of this run</param>
    public void Activate(RunPlacements placed)
    {
        if (IsActive)
            return;
        Refresh();
        IsActive = true;
        for (var at = 0; at < placed.Count; at++)
        {
            var (task, node) = placed[at];
            table[node].Load!.Used += ExpectedOf(task);
            table.Journal.Add(node);
        }
    }

    public TaskDemand DemandOf(SchedulingRequest request) => _demands.Of(request, _smallest);

    public LoadVector ExpectedOf(ServiceTask task) =>
        _demands.Measured(task.ServiceId) ?? _demands.Assumed(_state.SpecOf(task).Template);

    /// <summary>Null if the task is not in its node's latest report.</summary>
    public LoadVector? SampleOf(ServiceTask task) => _usage.Of(task) is { } sample ? LoadVector.Of(sample.Rates) : null;

    public void Add(Candidate node, SchedulingRequest request) => node.Load!.Used +=
        request.Demand?.Expected ?? _demands.Measured(request.Service) ?? _demands.Assumed(request.Spec.Template);

    private void Refresh()
    {
        var weights = UsageOptions.WeightsOf(_state.Cluster?.Spec);
        var (isNewSnapshot, hasNewWeights) = (!ReferenceEquals(_usage, _read), weights != _weights);
        var affectsAll = isNewSnapshot;
        if (isNewSnapshot)
            (_read, _demands) = (_usage, new TaskDemands(_usage));
        if (!ReferenceEquals(_state.Standalones, _standalones))
        {
            (_standalones, affectsAll) = (_state.Standalones, true);
            _containers = _standalones.IsEmpty
                ? null
                : _standalones.Values.Where(one => one.IsActive).ToLookup(one => one.NodeId);
        }
        _weights = weights;
        var changed = FollowNodes(weights, isNewSnapshot, hasNewWeights, out var hasNewNodes);
        if (isNewSnapshot || hasNewNodes)
            _background = null;
        var isNewEpoch = isNewSnapshot || hasNewWeights;
        Epoch += isNewEpoch ? 1 : 0;
        foreach (var node in table.All)
        {
            var load = node.Load!;
            if (affectsAll || changed[node.Index] || (hasNewNodes && load.Reading.Sample is null))
                load.Stored = Predict(node);
            if (load.Used != load.Stored && !isNewEpoch)
                table.Journal.Add(node.Index);
            load.Used = load.Stored;
        }
    }

    /// <returns>for each node, whether its reading has changed</returns>
    private bool[] FollowNodes(ResourceWeights weights, bool isNewSnapshot, bool hasNewWeights, out bool hasNewNodes)
    {
        var changed = new bool[table.Count];
        hasNewNodes = false;
        _smallest = new(long.MaxValue, long.MaxValue, long.MaxValue, long.MaxValue);
        using var byNode = _state.ByNode.GetEnumerator();
        var hasTasks = byNode.MoveNext();
        foreach (var node in table.All)
        {
            while (hasTasks && string.CompareOrdinal(byNode.Current.Key, node.Node.Key) < 0)
                hasTasks = byNode.MoveNext();
            var tasks = hasTasks && byNode.Current.Key == node.Node.Key
                ? byNode.Current.Value
                : SortedMap<ServiceTask>.Empty;
            var isNew = node.Load is null || hasNewWeights;
            var load = node.Load = isNew ? new NodeLoad(node.Node, weights) : node.Load!;
            var sample = isNew || isNewSnapshot ? _usage.Nodes.GetValueOrDefault(node.Node.Id) : load.Reading.Sample;
            changed[node.Index] = load.Reading.Follow(sample, tasks);
            hasNewNodes |= isNew;
            _smallest = _smallest.AtMost(load.Capacity);
        }
        return changed;
    }

    private LoadVector Predict(Candidate node)
    {
        var reading = node.Load!.Reading;
        var used = reading.Sample is null ? BackgroundOf(node.Load.Capacity) : reading.Measured;
        foreach (var (task, sampled) in reading.NewTasks)
            used += ExpectedOf(task) - sampled;
        if (_containers is null)
            return used;
        foreach (var container in _containers[node.Node.Id])
            if (reading.Sample is null || container.Meta.CreatedAt > reading.Sample.At - NodeReading.WarmUp)
                used += _demands.Assumed(container.Reservations);
        return used;
    }

    /// <summary>A node without samples is assumed to be as busy apart from its tasks as the median node.</summary>
    private LoadVector BackgroundOf(LoadVector capacity)
    {
        var (cpu, memory, network) = _background ??= MedianBackground();
        return new((long)(cpu * capacity.Cpu), (long)(memory * capacity.Memory), network, network);
    }

    private (double Cpu, double Memory, long Network) MedianBackground()
    {
        NodeLoad[] sampled =
            [.. table.All.ToArray().Select(node => node.Load!).Where(load => load.Reading.Sample is not null)];
        return (
            Median(load => (double)load.Reading.Background.Cpu / load.Capacity.Cpu),
            Median(load => (double)load.Reading.Background.Memory / load.Capacity.Memory),
            (long)Median(load => load.Reading.Background.Network));

        double Median(Func<NodeLoad, double> value) =>
            sampled.Select(value).Order().ElementAtOrDefault((sampled.Length - 1) / 2);
    }
}
