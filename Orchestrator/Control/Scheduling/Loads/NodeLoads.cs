using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>
/// Predicts each node's resource usage: its latest sample, plus estimates ("demands") for the tasks that the sample
/// does not reflect yet. It does no work until a run (one pass of the scheduler) ranks by usage. Every value derives
/// from the state and the usage snapshot, so a task that was never stored or has ended leaves no load behind.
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
    private TaskDemands _demands = new(UsageSnapshot.Empty.Typical, default);
    private (double Cpu, double Memory, long Network)? _medianBackground; // median usage outside tasks; null if stale
    private LoadVector _minCapacity;

    /// <summary>The loads are current, and each further placement of this run must be added.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Indexes of nodes whose load changed between runs. Only usage-based strategies read it.</summary>
    public List<int> ChangedNodes { get; } = [];

    /// <summary>Incremented when <see cref="ChangedNodes"/> is cleared: any load may have changed.</summary>
    public int Epoch { get; private set; }

    public void BeginRun(StateSnapshot state, UsageSnapshot? usage) =>
        (_state, _usage, IsActive) = (state.Unscoped, usage ?? UsageSnapshot.Empty, false);

    /// <summary>Refreshes the loads once in a run, and adds the placements that the run has already made.</summary>
    public void Activate(RunPlacements placed)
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

    public TaskDemand DemandOf(SchedulingRequest request) => _demands.Of(request);

    public LoadVector ExpectedUsageOf(ServiceTask task) =>
        _demands.Measured(task.ServiceId) ?? _demands.Assumed(_state.SpecOf(task).Template);

    /// <summary>Null if the task is not in its node's latest report.</summary>
    public LoadVector? SampleOf(ServiceTask task) => _usage.Of(task) is { } sample ? LoadVector.Of(sample.Rates) : null;

    public void Add(Candidate node, SchedulingRequest request) => node.Load!.Used +=
        request.Demand?.Expected ?? _demands.Measured(request.Service) ?? _demands.Assumed(request.Spec.Template);

    private void Refresh()
    {
        var weights = UsageOptions.WeightsOf(_state.Cluster?.Spec);
        var (isNewSnapshot, hasNewWeights) = (!ReferenceEquals(_usage, _lastUsage), weights != _weights);
        if (hasNewWeights || ChangedNodes.Count > 4 * table.Count) // all scores change, or the list has grown too long
        {
            ChangedNodes.Clear();
            Epoch++;
        }
        var changed = UpdateReadings(weights, isNewSnapshot, hasNewWeights, out var hasNewNodes);
        var (hasNewDemands, hasNewContainers) = (UpdateDemands(hasNewNodes), UpdateStandalones());
        (_lastUsage, _weights) = (_usage, weights);
        var hasNewBackground = isNewSnapshot || hasNewNodes;
        if (hasNewBackground)
            _medianBackground = null;
        foreach (var node in table.All)
        {
            var load = node.Load!;
            var needsNewBackground = hasNewBackground && load.Reading.Sample is null; // only then is the median used
            if (hasNewDemands || hasNewContainers || changed[node.Index] || needsNewBackground)
                load.Baseline = Predict(node);
            if (load.Used != load.Baseline)
                ChangedNodes.Add(node.Index);
            load.Used = load.Baseline; // the previous run's placements now count only if they were committed
        }
    }

    /// <returns>whether the estimates for tasks have changed; they depend on the smallest node's capacity</returns>
    private bool UpdateDemands(bool hasNewNodes)
    {
        var smallest = hasNewNodes
            ? table.All.ToArray().Select(node => node.Load!.Capacity).Aggregate((a, b) => a.AtMost(b))
            : _minCapacity;
        var hasNewDemands = smallest != _minCapacity || !ReferenceEquals(_usage.Typical, _lastUsage?.Typical);
        if (hasNewDemands)
            (_minCapacity, _demands) = (smallest, new TaskDemands(_usage.Typical, smallest));
        return hasNewDemands;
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

    /// <returns>by node index, whether the node's sample or tasks (its reading) have changed</returns>
    private bool[] UpdateReadings(ResourceWeights weights, bool isNewSnapshot, bool hasNewWeights, out bool hasNewNodes)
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
            var sample = isNew || isNewSnapshot ? _usage.Nodes.GetValueOrDefault(node.Node.Id) : load.Reading.Sample;
            changed[node.Index] = load.Reading.Update(sample, tasks);
            hasNewNodes |= isNew;
        }
        return changed;
    }

    private LoadVector Predict(Candidate node)
    {
        var reading = node.Load!.Reading;
        var used = reading.Predict(_demands, _state);
        if (reading.Sample is null)
            used += BackgroundOf(node.Load.Capacity);
        if (_containersByNode is null)
            return used;
        // Standalone containers (docker run) that are too new to be fully in the sample are estimated.
        foreach (var container in _containersByNode[node.Node.Id])
            if (reading.Sample is null || container.Meta.CreatedAt > reading.Sample.At - NodeReading.WarmUp)
                used += _demands.Assumed(container.Reservations);
        return used;
    }

    /// <summary>Estimates the usage outside tasks on a node without samples: the median of the other nodes.</summary>
    private LoadVector BackgroundOf(LoadVector capacity)
    {
        var (cpu, memory, network) = _medianBackground ??= MedianBackground();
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
