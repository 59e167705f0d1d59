using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Images;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Engines;

/// <summary>Keeps the node's description current, and flags the node while its container runtime (the Docker engine or
/// the process runtime) is down or hung.</summary>
internal sealed partial class EngineMonitor(AgentContext agent, NodeStorage storage, EngineEvents events)
{
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>A disk that is short of space may fill up or recover soon.</summary>
    private static readonly TimeSpan LowDiskInterval = TimeSpan.FromSeconds(5);

    private readonly ILogger _log = agent.Loggers.For("Agents.EngineMonitor");
    private readonly Signal _refresh = new(agent.Clock);
    private readonly Lock _gate = new();
    private volatile VolumeRemovalResult[] _removals = [];
    private volatile string _memoryPressure = "";
    private volatile bool _isHostStopping;
    private bool _hasQueried;
    private long? _unavailableSince;
    private NodeDescription _current = WithAgentSettings(
        new NodeDescription { Runtime = agent.Runtime.Kind, RuntimeError = "the runtime has not responded yet" },
        agent);

    public NodeDescription Current => Volatile.Read(ref _current);

    /// <summary>A call to the runtime timed out, or the description is outdated: refresh it now.</summary>
    public void RequestRefresh()
    {
        if (Current.RuntimeError.Length == 0)
            _refresh.Set();
    }

    /// <summary>Rebuilds the description without a call to the runtime.</summary>
    public void OnNetworkingOrImagesChanged() => TryUpdateDescription();

    /// <param name="reason">empty without pressure</param>
    public void SetMemoryPressure(string reason)
    {
        _memoryPressure = reason;
        TryUpdateDescription();
    }

    /// <summary>From now on, the managers assign no tasks to the node.</summary>
    public void OnHostShutdown()
    {
        _isHostStopping = true;
        TryUpdateDescription();
    }

    /// <summary>The results are sent with the next inventory, which no longer lists the removed volumes.</summary>
    public void ReportRemovals(VolumeRemovalResult[] results)
    {
        _removals = results;
        RequestRefresh();
    }

    /// <summary>Queries the runtime once, and stores the result or the error in <see cref="Current"/>.</summary>
    public async Task RefreshAsync(TimeSpan timeout, CancellationToken ct)
    {
        var before = Current;
        var after = await DescribeAsync(before, timeout, ct);
        MeasureDisks();
        var isFirst = !_hasQueried;
        _hasQueried = true;
        if (!TryUpdateDescription(after))
            return;
        if (after.RuntimeError.Length > 0)
            LogUnavailable(after.RuntimeError);
        else if (before.RuntimeError.Length > 0)
            LogAvailable(after.EngineVersion);
        if (!isFirst && after.RuntimeError.Length == 0 && before.RuntimeError.Length > 0)
            events.Recovered();
    }

    /// <returns>false if the description is unchanged</returns>
    private bool TryUpdateDescription(NodeDescription? reported = null)
    {
        lock (_gate)
        {
            var next = storage.AddTo(reported ?? _current).WithMemoryPressure(_memoryPressure)
                with { Networking = agent.Network.Description };
            if (_isHostStopping)
                next = next with { RuntimeError = HostShutdown.Reason };
            if (Canonical.Same(_current, next))
                return false;
            Volatile.Write(ref _current, next);
        }
        events.Changed();
        return true;
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await _refresh.WaitAsync(PollInterval(), ct);
            await RefreshAsync(DescribeTimeout, ct);
        }
    }

    private TimeSpan PollInterval()
    {
        if (Current.RuntimeError.Length > 0)
            return RetryInterval;
        var isDiskShort = storage.Disks.Current is { Pressure.Length: > 0 } or { Full.Length: > 0 };
        return isDiskShort ? LowDiskInterval : agent.Options.DescribeInterval;
    }

    private void MeasureDisks()
    {
        var full = storage.Disks.Measure().Full;
        var wasFull = Current.EngineLabels.ContainsKey(LabelNames.DiskFull);
        if (full.Length > 0 && !wasFull)
            LogDiskFull(full);
        else if (full.Length == 0 && wasFull)
            LogDiskRecovered();
    }

    private async Task<NodeDescription> DescribeAsync(NodeDescription before, TimeSpan timeout, CancellationToken ct)
    {
        try
        {
            var removals = _removals;
            var reported = await Timed.RunAsync(agent.Runtime.DescribeAsync, timeout, agent.Clock, ct);
            _unavailableSince = null;
            if (removals.Length > 0)
                reported = reported with { Volumes = (reported.Volumes ?? new()) with { Removals = [.. removals] } };
            if (agent.Options.FormerNodeIds is { IsEmpty: false } former)
                reported = reported with { Volumes = (reported.Volumes ?? new()) with { FormerNodeIds = former } };
            var generic = reported.Resources.Generic.Union(agent.Options.GenericResources);
            return WithAgentSettings(reported, agent)
                with { Resources = reported.Resources with { Generic = [.. generic] } };
        }
        catch (RuntimeException e)
        {
            _unavailableSince ??= agent.Clock.GetTimestamp();
            var duration = agent.Clock.GetElapsedTime(_unavailableSince.Value);
            events.Unavailable(new EngineOutage(duration, e.InnerException is HttpRequestException));
            var labels = duration < EngineOutage.Grace
                ? before.EngineLabels
                : before.EngineLabels.SetItem(LabelNames.EngineDown, "true");
            return before with { RuntimeError = e.Message, EngineLabels = labels };
        }
    }

    /// <summary>Adds the agent's options, and the capability flags that managers check to use a feature.</summary>
    private static NodeDescription WithAgentSettings(NodeDescription reported, AgentContext agent) => reported with
    {
        Hostname = agent.Options.Hostname,
        EngineLabels = reported.EngineLabels.SetItems(agent.Options.EngineLabels.RemoveRange(DerivedLabels.All)),
        DaemonVersion = agent.Options.DaemonVersion,
        Reserved = agent.Options.Reserved,
        Capabilities = (agent.Runtime is IVolumeRuntime ? AgentCapabilities.Volumes : 0)
            | (agent.Files.IsAvailable ? AgentCapabilities.TaskFiles : 0) | PrivilegePolicy.Allowed(agent),
    };

    [LoggerMessage(Level = LogLevel.Warning, Message = "the runtime currently cannot start tasks: {Error}")]
    private partial void LogUnavailable(string error);

    [LoggerMessage(Level = LogLevel.Warning, Message = "the disk is full, so this node takes no new tasks: {Reason}")]
    private partial void LogDiskFull(string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "the disk has free space again")]
    private partial void LogDiskRecovered();

    [LoggerMessage(Level = LogLevel.Information, Message = "the runtime is available, version {Version}")]
    private partial void LogAvailable(string version);
}

internal sealed record EngineEvents
{
    public required Action Changed { get; init; }

    public required Action Recovered { get; init; }

    /// <summary>Called after each request to which the runtime did not respond.</summary>
    public required Action<EngineOutage> Unavailable { get; init; }
}
