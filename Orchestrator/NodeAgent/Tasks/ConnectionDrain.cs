using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Delays a container's stop until its connections finish, because many programs drop them on the stop
/// signal. The task has already left load balancing. From its start, the drain waits:
/// 1. up to 2 s for any open connection,
/// 2. up to 10 s for connections with unread data,
/// 3. up to the stop grace period for HTTP requests that came through a proxy.</summary>
internal static class ConnectionDrain
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan UnreadTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SocketPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongRequestPollInterval = TimeSpan.FromMilliseconds(250);

    /// <returns>null when the container may be stopped</returns>
    public static Step? Next(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
    {
        if (observed.Container.Pid == 0 || !MayWait(task, now))
            return null;
        if (LongRequests.Next(task, observed, now) is { } longRequestStep)
            return longRequestStep; // the drain is interrupted, so that one long request does not stall the service
        // Each poll sets observed.CheckedAt and HasConnections. The first one also sets task.DrainingSince.
        var waited = now - (task.DrainingSince ?? now);
        var poll = new Step.Drain(observed.Container, now, OnlyUnread: waited >= IdleTimeout) // wait 1 is over
        {
            OnlyProxied = waited >= UnreadTimeout, // wait 2 is over
            WaitsForProxies = waited < task.StopGracePeriod, // wait 3 continues
            ExceptPeers = task.LongRequests?.Peers ?? [], // ignores the long requests that were already waited for
        };
        if (task.DrainingSince is null || observed.CheckedAt is not { } lastPoll)
            return poll;
        if (!observed.HasConnections)
            return null;
        var nextPoll = lastPoll + (poll.OnlyProxied ? LongRequestPollInterval : SocketPollInterval);
        return nextPoll > now ? new Step.Wait(nextPoll) { IsWatching = true } : poll;
    }

    public static bool MayWait(TaskRecord task, DateTimeOffset now)
    {
        var isServing = task is { Stopped: false, Unhealthy: false, Status.State: TaskState.Running };
        if (!isServing || !LocalPorts.HasOverlayAddress(task.Assignment))
            return false;
        if (task.DrainingSince is not { } since || task.Status.AwaitsLongRequest)
            return true; // the drain has not begun, or LongRequests enforces its own timeout
        var timeout = task.StopGracePeriod > UnreadTimeout ? task.StopGracePeriod : UnreadTimeout;
        return now >= since && now < since + timeout;
    }
}
