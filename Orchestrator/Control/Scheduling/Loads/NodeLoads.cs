using Orchestrator.Control.Usage;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>Predicts each node's resource usage: its latest sample (a measurement), plus estimates for the tasks that
/// the sample does not include yet. This is computed only in a scheduling cycle that ranks nodes by usage.</summary>
/// <remarks>A node's <c>Baseline</c> is the prediction at the start of the cycle, and <c>Used</c> adds the cycle's
/// placements. Baselines depend only on the cluster state and the usage snapshot, so a task that has ended or was never
/// committed stops counting. <c>Guessed</c> is the part of the baseline for services that were never sampled.</remarks>
internal sealed class NodeLoads(CandidateTable table)
{
    private StateSnapshot _state = StateSnapshot.Empty;
    private UsageSnapshot _usage = UsageSnapshot.Empty;

    // The inputs of the last refresh, and values derived from them.
    private UsageSnapshot? _lastUsage;
    private ResourceWeights? _lastWeights;
    private SortedMap<StandaloneContainer>? _standalones;
    private ILookup<NodeId, StandaloneContainer>? _containersByNode;
    private UsageEstimator _estimator = new(UsageSnapshot.Empty.Averages, default);
    private (double Cpu, double Memory, long Network)? _medianSystemUsage; // null if stale
    private LoadVector _minCapacity;

    /// <summary>Whether the loads were refreshed in this cycle. If so, the caller must add each placement.</summary>
    public bool IsActive { get; private set; }

    /// <summary>A log of the indexes of the nodes whose load <see cref="Activate"/> has changed. Each cached node
    /// ranking reads the new entries, and ranks only those nodes again.</summary>
    public List<int> ChangedNodes { get; } = [];

    /// <summary>Incremented when the log is cleared, so that the rankings know that any load may differ.</summary>
    public int Epoch { get; private set; }

    private bool HasNewUsage => !ReferenceEquals(_usage, _lastUsage);

    public void BeginCycle(StateSnapshot state, UsageSnapshot? usage) =>
        (_state, _usage, IsActive) = (state.AllNamespaces, usage ?? UsageSnapshot.Empty, false);

    /// <summary>Refreshes the loads on their first use in a cycle, and adds the cycle's earlier placements.</summary>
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

    public UsageEstimate EstimateOf(SchedulingRequest request) => _estimator.Of(request);

    /// <summary>The measured average of the service's tasks, or else an assumption from its reservations.</summary>
    public LoadVector ExpectedUsageOf(ServiceTask task) =>
        _estimator.Measured(task.ServiceId) ?? _estimator.Assumed(_state.SpecOf(task).Template);

    /// <summary>Null if the task is not in its node's latest report.</summary>
    public LoadVector? SampleOf(ServiceTask task) => _usage.Of(task) is { } sample ? LoadVector.Of(sample.Rates) : null;

    /// <summary>Adds a new placement to the node's load. The caller reranks the node.</summary>
    public void Add(Candidate node, SchedulingRequest request) => node.Load!.Used += request.Estimate?.Expected
        ?? _estimator.Measured(request.Service) ?? _estimator.Assumed(request.Spec.Template);

    /// <summary>Predicting is costly, so each step checks one input of the baselines, and marks the affected nodes in
    /// <c>isOutdated</c>. Only the marked nodes are predicted again.</summary>
    private void Refresh()
    {
        var weights = UsageOptions.WeightsOf(_state.Cluster?.Spec);
        if (weights != _lastWeights || ChangedNodes.Count > 4 * table.Count) // all scores change, or the log is long
        {
            ChangedNodes.Clear();
            Epoch++;
        }
        var isOutdated = new bool[table.Count]; // by node index
        var hasCreatedLoads = UpdatePredictors(weights, isOutdated);
        UpdateEstimator(hasCreatedLoads, isOutdated);
        UpdateStandalones(isOutdated);
        if (HasNewUsage || hasCreatedLoads)
            DiscardMedian(isOutdated);
        (_lastUsage, _lastWeights) = (_usage, weights);
        foreach (var node in table.All)
        {
            var load = node.Load!;
            if (isOutdated[node.Index])
                (load.Baseline, load.Guessed) = Predict(node);
            if (load.Used != load.Baseline)
                ChangedNodes.Add(node.Index);
            load.Used = load.Baseline; // the previous cycle's placements now count only if they were committed
        }
    }

    /// <summary>Passes each node's sample and tasks to its predictor.</summary>
    /// <returns>whether a node got a new <see cref="NodeLoad"/>, because the node or the weights have changed</returns>
    private bool UpdatePredictors(ResourceWeights weights, bool[] isOutdated)
    {
        var (hasNewWeights, hasCreatedLoads) = (weights != _lastWeights, false);
        // The table and the tasks by node are both sorted by node ID, so one merge pass pairs them. A keyOrder of 0
        // means that the current entry has this node's tasks.
        using var tasksByNode = _state.ByNode.GetEnumerator();
        var hasTaskEntry = tasksByNode.MoveNext();
        foreach (var node in table.All)
        {
            var keyOrder = 1;
            while (hasTaskEntry && (keyOrder = string.CompareOrdinal(tasksByNode.Current.Key, node.Node.Key)) < 0)
                hasTaskEntry = tasksByNode.MoveNext();
            var tasks = keyOrder == 0 ? tasksByNode.Current.Value : SortedMap<ServiceTask>.Empty;
            if (keyOrder == 0)
                hasTaskEntry = tasksByNode.MoveNext();
            var isNew = node.Load is null || hasNewWeights;
            if (isNew)
                (node.Load, hasCreatedLoads) = (new NodeLoad(node.Node, weights), true);
            var predictor = node.Load!.Predictor;
            var sample = isNew || HasNewUsage ? _usage.Nodes.GetValueOrDefault(node.Node.Id) : predictor.Sample;
            isOutdated[node.Index] = predictor.Update(sample, tasks);
        }
        return hasCreatedLoads;
    }

    /// <summary>The estimates depend on the services' average usage, and on the smallest node capacity.</summary>
    private void UpdateEstimator(bool hasCreatedLoads, bool[] isOutdated)
    {
        var smallest = hasCreatedLoads
            ? table.All.Select(node => node.Load!.Capacity).Aggregate((a, b) => a.AtMost(b))
            : _minCapacity;
        if (smallest == _minCapacity && ReferenceEquals(_usage.Averages, _lastUsage?.Averages))
            return;
        (_minCapacity, _estimator) = (smallest, new UsageEstimator(_usage.Averages, smallest));
        Array.Fill(isOutdated, true);
    }

    private void UpdateStandalones(bool[] isOutdated)
    {
        if (ReferenceEquals(_state.Standalones, _standalones))
            return;
        _standalones = _state.Standalones;
        _containersByNode = _standalones.IsEmpty
            ? null // saves a lookup per node
            : _standalones.Values.Where(entry => entry.IsActive).ToLookup(entry => entry.NodeId);
        Array.Fill(isOutdated, true);
    }

    /// <summary>Discards the median system usage, and marks the nodes without a sample, which use it.</summary>
    private void DiscardMedian(bool[] isOutdated)
    {
        _medianSystemUsage = null;
        foreach (var node in table.All)
            isOutdated[node.Index] |= node.Load!.Predictor.Sample is null;
    }

    private (LoadVector Usage, LoadVector Guessed) Predict(Candidate node)
    {
        var predictor = node.Load!.Predictor;
        var (used, guessed) = predictor.Predict(_estimator, _state);
        if (predictor.Sample is null)
            used += EstimateSystemUsage(node.Load.Capacity);
        // Add an estimate for each standalone container (docker run) that started too recently for the sample.
        foreach (var container in _containersByNode?[node.Node.Id] ?? [])
            if (predictor.Sample is null || container.Meta.CreatedAt > predictor.Sample.At - LoadPredictor.WarmUp)
                used += _estimator.Assumed(container.Reservations);
        return (used, guessed);
    }

    /// <summary>Estimates the usage outside tasks on a node without samples: the median of the other nodes.</summary>
    private LoadVector EstimateSystemUsage(LoadVector capacity)
    {
        var (cpu, memory, network) = _medianSystemUsage ??= MedianSystemUsage(); // CPU and memory are fractions
        return new((long)(cpu * capacity.Cpu), (long)(memory * capacity.Memory), network, network);
    }

    private (double Cpu, double Memory, long Network) MedianSystemUsage()
    {
        NodeLoad[] sampled =
            [.. table.All.Select(node => node.Load!).Where(load => load.Predictor.Sample is not null)];
        return (
            Median(load => (double)load.Predictor.SystemUsage.Cpu / load.Capacity.Cpu),
            Median(load => (double)load.Predictor.SystemUsage.Memory / load.Capacity.Memory),
            (long)Median(load => load.Predictor.SystemUsage.Network));

        double Median(Func<NodeLoad, double> value) =>
            sampled.Select(value).Order().ElementAtOrDefault((sampled.Length - 1) / 2);
    }
}
