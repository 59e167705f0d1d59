using System.Runtime.CompilerServices;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Autoscaling;

/// <summary>
/// Decides when one service with <c>--autoscale min=0</c> scales to zero, and when a request needs a task again
/// (activation). Only idle time that this instance has observed counts, so a new leader starts counting from zero.
/// </summary>
public sealed class IdleTimer
{
    /// <summary>A longer gap between calls restarts the timer: it may hide requests, or be a clock jump.</summary>
    public static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(15);

    /// <summary>An activation request expires unless it is repeated, for example if a quota prevents a task.</summary>
    public static readonly TimeSpan RequestTtl = TimeSpan.FromSeconds(3);

    /// <summary>Caches <see cref="HasOutdatedNode"/> per node map, so that services share one scan.</summary>
    private static readonly ConditionalWeakTable<SortedMap<Node>, StrongBox<bool>> OutdatedNodeCache = [];

    private bool _hasNewActivation;
    private DateTimeOffset? _activatedAt;
    private DateTimeOffset? _idleSince;
    private DateTimeOffset _checkedAt;
    private ulong _revision;

    /// <summary>Records that a proxy has queued an HTTP request, and needs a task to send it to.</summary>
    public void Activate() => _hasNewActivation = true;

    /// <summary>Must be called at least once per usage report period while the service has replicas.</summary>
    /// <returns>Wanted if a task is needed now, Idle if none is, and None to leave the service as it is</returns>
    public TrafficDemand Next(StateSnapshot state, Service service, UsageSnapshot usage, DateTimeOffset now)
    {
        var isContinuous = now >= _checkedAt && now - _checkedAt <= MaxGap && service.Revision == _revision;
        if (_hasNewActivation)
            _activatedAt = now;
        (_hasNewActivation, _checkedAt, _revision) = (false, now, service.Revision);
        var isActivated = _activatedAt is { } at && now >= at && now - at < RequestTtl;
        // An update of an idle service needs one task, to verify the new template.
        if (isActivated || state.AwaitsVerification(service) || !ActivationOptions.ScalesToZero(service.Spec))
        {
            _idleSince = null;
            return TrafficDemand.Wanted;
        }
        if (!IsIdleNow(state, service, usage, now))
            _idleSince = null;
        else if (!isContinuous || _idleSince is null)
            _idleSince = now;
        if (!IsIdleLongEnough(service, usage, now) && state.ReplicasOf(service) > 0)
            return TrafficDemand.None;
        // An outdated node might not queue the requests for a service without tasks, and would not start one again.
        return HasOutdatedNode(state) ? TrafficDemand.Wanted : TrafficDemand.Idle;
    }

    /// <summary>Also waits for two report periods: in a large cluster, a period may exceed the idle timeout.</summary>
    private bool IsIdleLongEnough(Service service, UsageSnapshot usage, DateTimeOffset now) =>
        now - _idleSince is { } idle && idle >= ActivationOptions.Idle.Of(service.Spec) && idle >= 2 * usage.Period;

    private static bool HasOutdatedNode(StateSnapshot state) => OutdatedNodeCache.GetValue(
        state.Nodes, static nodes => new(nodes.Values.Any(node => node is { IsDown: false, IsOutdated: true }))).Value;

    /// <summary>A service that fails to start is not idle: scaling it to zero would hide the failure.</summary>
    private static bool IsIdleNow(StateSnapshot state, Service service, UsageSnapshot usage, DateTimeOffset now) =>
        usage.RequestsOf(service.Id) is { IsComplete: true, InFlight: 0, PerSecond: 0 }
        && (now - usage.At).Duration() <= MaxGap + usage.Period // the usage report is recent
        && service.UpdateStatus is not ({ IsInProgress: true } or { IsPaused: true })
        && state.TasksOf(service.Id).Values.Any(task => task is { Desired: TaskState.Running, Status.IsServing: true });
}
