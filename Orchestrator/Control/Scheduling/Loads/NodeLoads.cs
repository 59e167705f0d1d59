using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>
/// Predicts each node's resource usage: its latest sample, plus estimates for the tasks that the sample does not
/// include yet. Loads are computed only when a scheduling run ranks nodes by usage. They are derived from the cluster
/// state and the usage snapshot alone, so a task that has ended or was never committed stops counting.
/// </summary>
internal sealed class NodeLoads(CandidateTable table)
{
    private StateSnapshot _state = StateSnapshot.Empty;
    private UsageSnapshot _usage = UsageSnapshot.Empty;

    // The inputs of the last refresh, and values derived from them.
    private UsageSnapshot? _lastUsage;
    private ResourceWeights? _weights;
    private SortedMap<StandaloneContainer>? _standalones;
    private ILookup<NodeId, StandaloneContainer>? _containersByNode;
    private UsageEstimator _taskEstimates = new(UsageSnapshot.Empty.Averages, default);
    private (double Cpu, double Memory, long Network)? _medianNonTaskUsage; // null if stale
    private LoadVector _minCapacity;

    /// <summary>Whether the loads were refreshed in this run. If so, the caller must add each new placement.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Indexes of nodes whose load changed between runs. Only usage-based strategies read it.</summary>
    public List<int> ChangedNodes { get; } = [];

    /// <summary>Incremented when <see cref="ChangedNodes"/> is cleared: any load may have changed.</summary>
    public int Epoch { get; private set; }

    public void BeginCycle(StateSnapshot state, UsageSnapshot? usage) =>
        (_state, _usage, IsActive) = (state.AllNamespaces, usage ?? UsageSnapshot.Empty, false);

    /// <summary>Refreshes the loads once in a run, and adds the placements that the run has already made.</summary>
    public void Activate(CyclePlacements placed)
    {
        if (IsActive)
            return;
        Refresh();
        IsActive = true;
        for (var at = 0; at < placed.Count; at++)
        {
            var (task, node) = placed[at];
            table[node].Load!.Used += ExpectedUsageOf(task);
            ChangedNodes.Add(node);
        }
    }

    public UsageEstimate EstimateOf(SchedulingRequest request) => _taskEstimates.Of(request);

    public LoadVector ExpectedUsageOf(ServiceTask task) =>
        _taskEstimates.Measured(task.ServiceId) ?? _taskEstimates.Assumed(_state.SpecOf(task).Template);

    /// <summary>Null if the task is not in its node's latest report.</summary>
    public LoadVector? SampleOf(ServiceTask task) => _usage.Of(task) is { } sample ? LoadVector.Of(sample.Rates) : null;

    public void Add(Candidate node, SchedulingRequest request) => node.Load!.Used += request.Estimate?.Expected
        ?? _taskEstimates.Measured(request.Service) ?? _taskEstimates.Assumed(request.Spec.Template);

    private void Refresh()
    {
        var weights = UsageOptions.WeightsOf(_state.Cluster?.Spec);
        var (isNewSnapshot, hasNewWeights) = (!ReferenceEquals(_usage, _lastUsage), weights != _weights);
        if (hasNewWeights || ChangedNodes.Count > 4 * table.Count) // all scores change, or the list has grown too long
        {
            ChangedNodes.Clear();
            Epoch++;
        }
        var changed = UpdatePredictors(weights, isNewSnapshot, hasNewWeights, out var hasNewNodes);
        var (hasNewEstimates, hasNewContainers) = (UpdateTaskEstimates(hasNewNodes), UpdateStandalones());
        (_lastUsage, _weights) = (_usage, weights);
        var isMedianStale = isNewSnapshot || hasNewNodes;
        if (isMedianStale)
            _medianNonTaskUsage = null;
        foreach (var node in table.All)
        {
            var load = node.Load!;
            var usesStaleMedian = isMedianStale && load.Predictor.Sample is null;
            if (hasNewEstimates || hasNewContainers || changed[node.Index] || usesStaleMedian)
                load.Baseline = Predict(node);
            if (load.Used != load.Baseline)
                ChangedNodes.Add(node.Index);
            load.Used = load.Baseline; // the previous run's placements now count only if they were committed
        }
    }

    /// <returns>whether the estimates for tasks have changed; they depend on the smallest node's capacity</returns>
    private bool UpdateTaskEstimates(bool hasNewNodes)
    {
        var smallest = hasNewNodes
            ? table.All.ToArray().Select(node => node.Load!.Capacity).Aggregate((a, b) => a.AtMost(b))
            : _minCapacity;
        var hasNewEstimates = smallest != _minCapacity || !ReferenceEquals(_usage.Averages, _lastUsage?.Averages);
        if (hasNewEstimates)
            (_minCapacity, _taskEstimates) = (smallest, new UsageEstimator(_usage.Averages, smallest));
        return hasNewEstimates;
    }

    private bool UpdateStandalones()
    {
        if (ReferenceEquals(_state.Standalones, _standalones))
            return false;
        _standalones = _state.Standalones;
        _containersByNode = _standalones.IsEmpty
            ? null
            : _standalones.Values.Where(entry => entry.IsActive).ToLookup(entry => entry.NodeId);
        return true;
    }

    /// <returns>for each node index, whether the node's sample or tasks have changed</returns>
    private bool[] UpdatePredictors(ResourceWeights weights, bool isNewSnapshot, bool hasNewWeights, out bool hasNewNodes)
    {
        var changed = new bool[table.Count];
        hasNewNodes = false;
        // A merge join: the table and the tasks by node are both sorted by node ID.
        using var tasksByNode = _state.ByNode.GetEnumerator();
        var hasEntry = tasksByNode.MoveNext();
        foreach (var node in table.All)
        {
            var order = 1;
            while (hasEntry && (order = string.CompareOrdinal(tasksByNode.Current.Key, node.Node.Key)) < 0)
                hasEntry = tasksByNode.MoveNext();
            var tasks = order == 0 ? tasksByNode.Current.Value : SortedMap<ServiceTask>.Empty;
            if (order == 0)
                hasEntry = tasksByNode.MoveNext();
            var isNew = node.Load is null || hasNewWeights;
            var load = isNew ? node.Load = new NodeLoad(node.Node, weights) : node.Load!;
            var sample = isNew || isNewSnapshot ? _usage.Nodes.GetValueOrDefault(node.Node.Id) : load.Predictor.Sample;
            changed[node.Index] = load.Predictor.Update(sample, tasks);
            hasNewNodes |= isNew;
        }
        return changed;
    }

    private LoadVector Predict(Candidate node)
    {
        var predictor = node.Load!.Predictor;
        var used = predictor.Predict(_taskEstimates, _state);
        if (predictor.Sample is null)
            used += EstimateNonTaskUsage(node.Load.Capacity);
        if (_containersByNode is null)
            return used;
        // Add an estimate for each standalone container (docker run) that started too recently for the sample.
        foreach (var container in _containersByNode[node.Node.Id])
            if (predictor.Sample is null || container.Meta.CreatedAt > predictor.Sample.At - LoadPredictor.WarmUp)
                used += _taskEstimates.Assumed(container.Reservations);
        return used;
    }

    /// <summary>Estimates the usage outside tasks on a node without samples: the median of the other nodes.</summary>
    private LoadVector EstimateNonTaskUsage(LoadVector capacity)
    {
        var (cpu, memory, network) = _medianNonTaskUsage ??= MedianNonTaskUsage();
        return new((long)(cpu * capacity.Cpu), (long)(memory * capacity.Memory), network, network);
    }

    private (double Cpu, double Memory, long Network) MedianNonTaskUsage()
    {
        NodeLoad[] sampled =
            [.. table.All.ToArray().Select(node => node.Load!).Where(load => load.Predictor.Sample is not null)];
        return (
            Median(load => (double)load.Predictor.SystemUsage.Cpu / load.Capacity.Cpu),
            Median(load => (double)load.Predictor.SystemUsage.Memory / load.Capacity.Memory),
            (long)Median(load => load.Predictor.SystemUsage.Network));

        double Median(Func<NodeLoad, double> value) =>
            sampled.Select(value).Order().ElementAtOrDefault((sampled.Length - 1) / 2);
    }
}
