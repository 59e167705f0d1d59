using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>The state that the loops of <see cref="NodeNetwork"/> share.</summary>
/// <param name="changed">called when there is a new status or acknowledgement for the managers</param>
internal sealed partial class NetworkContext(
    NodeNetworkSettings settings, TimeProvider time, ILogger logger, Action changed)
{
    public static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), Jitter: 0);

    /// <summary>Batches changes, except those that a task is waiting for.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(50);

    private readonly Signal _wakeApply = new(time);
    private readonly Signal _skipDebounce = new(time);
    private readonly Lock _statusLock = new();

    private NodeNetworking _status = new()
    {
        DataAddress = settings.DataAddress,
        Error = NetworkSupport.CheckPrerequisites(Environment.IsPrivilegedProcess, ProgramFiles.Has),
        Routes = HostRoutes.Read(settings.HostNetns),
        SupportsExtraSubnets = true,
        AllowsPlainOverlay = settings.AllowsPlainOverlay,
    };

    public NodeNetworkSettings Settings => settings;

    public NetworkTools Tools { get; } = new(time);

    public NetworkInputs Inputs { get; } = new(time, logger);

    /// <summary>Reported to the managers as part of the node's description.</summary>
    public NodeNetworking Status => Volatile.Read(ref _status);

    /// <summary>Null until the kernel is first programmed.</summary>
    public NetworkReconciler? Reconciler { get; private set; }

    /// <summary>The host is leaving its cluster, so the loops must not configure it again.</summary>
    public bool IsRemoved { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The caller must hold <see cref="NetworkApplyLoop.Lock"/>.</summary>
    public async Task<NetworkReconciler> EnsureReconcilerAsync(CancellationToken ct)
    {
        if (Reconciler is not null)
            return Reconciler;
        var netns = await RouterNamespace.FindAsync(Tools, settings.HostNetns, ct);
        var reconciler = new NetworkReconciler(Tools, settings, netns, logger);
        await reconciler.Proxy.AdoptAsync(ct);
        return Reconciler = reconciler;
    }

    public void RequestApply(bool isUrgent = false)
    {
        if (isUrgent)
            _skipDebounce.Set();
        _wakeApply.Set();
    }

    public async Task WaitForApplyRequestAsync(TimeSpan timeout, CancellationToken ct)
    {
        await _wakeApply.WaitAsync(timeout, ct);
        await _skipDebounce.WaitAsync(Debounce, ct);
    }

    /// <summary>Logs and reports a loop's failure, and fails the waiting tasks, which may retry.</summary>
    public void Fail(Exception error)
    {
        LogFailed(logger, error.Message, error is NetworkException ? null : error);
        foreach (var task in Inputs.Snapshot().Waiting)
            task.Done.TrySetException(error as NetworkException ?? new NetworkException(error.Message, error));
        ReportError(error.Message);
    }

    /// <param name="error">empty if there is none</param>
    public void ReportError(string error, bool hasNewAck = false)
    {
        var conflicts = Reconciler?.Ports.Conflicts ?? [];
        UpdateStatus(before => before.Error == error && before.PortConflicts.SequenceEqual(conflicts)
            ? before
            : before with { Error = error, PortConflicts = conflicts }, hasNewAck);
    }

    /// <summary>Signals once if there is a new status or acknowledgement to report.</summary>
    public void UpdateStatus(Func<NodeNetworking, NodeNetworking> change, bool hasNewAck = false)
    {
        lock (_statusLock)
        {
            var after = change(_status);
            if (ReferenceEquals(after, _status) && !hasNewAck)
                return;
            Volatile.Write(ref _status, after);
        }
        changed();
    }

    [LoggerMessage(LogLevel.Warning, "Cannot set up networks: {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason, Exception? error);
}
