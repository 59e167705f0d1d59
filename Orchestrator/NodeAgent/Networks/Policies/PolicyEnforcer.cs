using Microsoft.Extensions.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>Enforces the caller allow-lists, bandwidth limits and metadata access of this node's tasks. Not
/// thread-safe.</summary>
/// <param name="router">path of the network namespace that routes the traffic of this node's tasks</param>
internal sealed partial class PolicyEnforcer(NetworkTools tools, string router, ILogger logger)
{
    private readonly BandwidthShaper _shaper = new(tools, router);

    /// <summary>The nftables rules that were last applied; null if unknown.</summary>
    private CallerFilter? _applied;
    private MetadataFilter? _appliedMetadata;
    private volatile TaskWithPolicy[] _tasks = [];
    private volatile string _bandwidthError = "";

    /// <summary>Why bandwidth limits are not in force on this node; empty if they are.</summary>
    internal string BandwidthError => _bandwidthError;

    /// <summary>Whether a view must be saved at once, so that no older policy returns after a reboot.</summary>
    internal static bool HavePoliciesChanged(NetworkView? before, NetworkView after) =>
        after.Services.Any(
            service => Differ(before?.Services.GetValueOrDefault(service.Key)?.Policy, service.Value.Policy))
        || after.Tasks.Values.Any(task => task.BlocksMetadata && task.Node == after.Self
            && before?.Tasks.GetValueOrDefault(task.Id.Value) is { BlocksMetadata: false });

    /// <summary>Call it before routes change, so that every caller that has a route is already listed.</summary>
    /// <param name="isUnknown">the router's current rules are unknown, so all are applied again</param>
    /// <exception cref="NetworkException">the allow-lists cannot be applied, so no task may start</exception>
    internal async Task FilterAsync(DesiredNetworkState desired, bool isUnknown, CancellationToken ct)
    {
        if (isUnknown)
        {
            (_applied, _appliedMetadata) = (null, null);
            _shaper.Invalidate();
        }
        var tasks = TaskWithPolicy.AllOf(desired, [.. _tasks]);
        _tasks = [.. tasks];
        var filter = CallerFilter.Of(desired.View, tasks);
        var metadata = MetadataFilter.Of(desired);
        var changes = filter.ChangesSince(_applied) + metadata.ChangesSince(_appliedMetadata);
        (_applied, _appliedMetadata) = (null, null);
        await tools.NftAsync(router, changes, ct);
        (_applied, _appliedMetadata) = (filter, metadata);
    }

    /// <exception cref="NetworkException">the task has a bandwidth limit that is not in force</exception>
    internal void RequireLimits(TaskId id)
    {
        if (_bandwidthError is { Length: > 0 } error && Array.Find(_tasks, task => task.Id == id)?.Policy
            is { IngressBandwidth: > 0 } or { EgressBandwidth: > 0 })
            throw new NetworkException($"cannot limit the task's bandwidth: {error}");
    }

    /// <summary>Call it after <see cref="FilterAsync"/>. A failure blocks only the tasks with a limit.</summary>
    internal async Task ShapeAsync(NetworkView view, int mtu, CancellationToken ct)
    {
        try
        {
            var local = view.Tasks.Values.Where(task => task.Node == view.Self)
                .Select(task => task.Addresses.Ips().ToArray());
            await _shaper.ApplyAsync([.. _tasks], local, mtu, ct);
            _bandwidthError = "";
        }
        catch (NetworkException e)
        {
            if (e.Message != _bandwidthError)
                LogNotLimited(logger, e.Message);
            _bandwidthError = e.Message;
        }
    }

    private static bool Differ(NetworkPolicy? old, NetworkPolicy? next) =>
        !ReferenceEquals(old, next) && (old is null || next is null || !Canonical.Same(old, next));

    [LoggerMessage(LogLevel.Warning, "Cannot apply bandwidth limits: {Reason}")]
    private static partial void LogNotLimited(ILogger logger, string reason);
}
