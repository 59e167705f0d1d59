using MessagePack;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Keeps one long request from stalling a service. A draining task is out of load balancing, and proxies may
/// queue all other requests until the drain ends. The task therefore keeps serving during a long wait. Pure. Phases:
/// 1. The task drains for <see cref="Threshold"/>.
/// 2. It rejoins load balancing (<see cref="TaskStatus.AwaitsLongRequest"/>) until the long requests end, or
///    its stop grace period expires.
/// 3. It leaves load balancing again, and drains the newer requests with a new grace period. If one of those is long
///    too, phase 2 repeats, but only within a grace period from the start of phase 1.</summary>
/// <remarks>The phase is not stored. In phase 1, the task lacks this record. In phase 2, <c>AwaitsLongRequest</c> is
/// true. <c>DrainingSince</c> is when the task last left load balancing, so it restarts in phase 3.</remarks>
[MessagePackObject]
public sealed record LongRequests
{
    /// <summary>Longer than the 5 s within which proxies close streams, such as gRPC calls, when a service's last task
    /// stops. Those streams therefore do not count as long requests.</summary>
    private static readonly TimeSpan Threshold = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>When the task first left load balancing. It rejoins only within a grace period from then.</summary>
    [Key(0)] public DateTimeOffset Since { get; init; }

    /// <summary>The proxy-side addresses of the long requests. Phase 2 waits for them; phase 3 ignores them.</summary>
    [Key(1)] public ImmutableArray<string> Peers { get; init; } = [];

    /// <returns>the step that enters or continues phase 2, or that begins phase 3; null to drain as usual</returns>
    internal static Step? Next(TaskRecord task, InspectResult.Present inspected, DateTimeOffset now)
    {
        if (task.DrainingSince is not { } drainStart)
            return null;
        if (task.Status.AwaitsLongRequest)
            return ContinuePhase2(task, inspected, drainStart, now);
        // Phase 3 begins by waiting until all nodes know that the task has left load balancing again.
        var isInPhase3 = task.LongRequests is not null;
        if (isInPhase3 && IsWithin(TaskStepper.PropagationDelay, drainStart, now))
            return new Step.Wait(drainStart + TaskStepper.PropagationDelay);
        if (inspected.Requests.IsEmpty || now - drainStart < Threshold)
            return null; // there is no long request yet
        var phase1Start = task.LongRequests?.Since ?? drainStart;
        var graceLeft = phase1Start + task.StopGracePeriod - now;
        if (graceLeft < Threshold)
            return null; // rejoining and leaving again would take longer than waiting
        var awaited = new LongRequests { Since = phase1Start, Peers = inspected.Requests };
        return Report(task, isAwaiting: true, now) with { LongRequests = awaited }; // enters phase 2
    }

    private static Step ContinuePhase2(
        TaskRecord task, InspectResult.Present inspected, DateTimeOffset drainStart, DateTimeOffset now)
    {
        var haveRequestsEnded = inspected.CheckedAt is not null && !inspected.HasConnections;
        if (!IsWithin(task.StopGracePeriod, drainStart, now) || haveRequestsEnded)
            return Report(task, isAwaiting: false, now) with { DrainingSince = now }; // enters phase 3
        if (inspected.CheckedAt + PollInterval is { } nextPoll && nextPoll > now)
            return new Step.Wait(nextPoll) { IsWatching = true }; // a container event also ends the wait
        // A Drain step is a single poll. These filters make it count only the long requests' connections.
        return new Step.Drain(inspected.Container, now, OnlyUnread: true)
        {
            OnlyProxied = true, WaitsForProxies = true, OnlyPeers = task.LongRequests?.Peers ?? [],
        };
    }

    /// <summary>Also false if the clock was set back to before the start.</summary>
    private static bool IsWithin(TimeSpan period, DateTimeOffset start, DateTimeOffset now) =>
        now >= start && now < start + period;

    private static Step.Report Report(TaskRecord task, bool isAwaiting, DateTimeOffset now) => new(task.Status with
    {
        AwaitsLongRequest = isAwaiting, Timestamp = now > task.Status.Timestamp ? now : task.Status.Timestamp,
    });
}
