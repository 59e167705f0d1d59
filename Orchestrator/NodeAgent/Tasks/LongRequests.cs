using MessagePack;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// A stopping task has left load balancing, and proxies may queue all other requests until it has ended. If a request
/// takes long, the task reports <see cref="TaskStatus.AwaitsLongRequest"/> to get new ones meanwhile. Then it leaves
/// load balancing again, and the new requests get their own grace period. Pure.
/// </summary>
[MessagePackObject]
public sealed record LongRequests
{
    /// <summary>Proxies end the streams of an interrupted service after 5 s, so what remains is a request.</summary>
    private static readonly TimeSpan Threshold = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>When the task first left load balancing. It rejoins only within a grace period from then.</summary>
    [Key(0)] public DateTimeOffset Since { get; init; }

    /// <summary>The proxy-side addresses of the requests that are awaited, or have had their grace period.</summary>
    [Key(1)] public ImmutableArray<string> Peers { get; init; } = [];

    /// <returns>null if the ordinary drain applies</returns>
    internal static Step? Next(TaskRecord task, InspectResult.Seen seen, DateTimeOffset now)
    {
        if (task.DrainingSince is not { } since)
            return null;
        if (task.Status.AwaitsLongRequest)
            return AwaitRequests(task, seen, since, now);
        // After leaving load balancing a second time, all nodes must learn of that before the drain.
        if (task.LongRequests is not null && now >= since && now < since + TaskStepper.PropagationDelay)
            return new Step.Wait(since + TaskStepper.PropagationDelay);
        var first = task.LongRequests?.Since ?? since;
        // Leaving load balancing a second time takes longer than the rest of a short grace period.
        if (seen.Requests.IsEmpty || now - since < Threshold || now + Threshold > first + task.Grace)
            return null;
        var awaited = new LongRequests { Since = first, Peers = seen.Requests };
        return Report(task, isAwaiting: true, now) with { LongRequests = awaited };
    }

    private static Step AwaitRequests(
        TaskRecord task, InspectResult.Seen seen, DateTimeOffset since, DateTimeOffset now)
    {
        var haveRequestsEnded = seen.ProbedAt is not null && !seen.IsActive;
        if (now < since || now >= since + task.Grace || haveRequestsEnded)
            return Report(task, isAwaiting: false, now) with { DrainingSince = now };
        return seen.ProbedAt + PollInterval is { } next && next > now
            ? new Step.Wait(next) { IsWatching = true }
            : new Step.Drain(seen.Container, now, OnlyUnserved: true)
            {
                OnlyProxied = true, WaitsForProxies = true, OnlyPeers = task.LongRequests?.Peers ?? [],
            };
    }

    private static Step.Report Report(TaskRecord task, bool isAwaiting, DateTimeOffset now) => new(task.Status with
    {
        AwaitsLongRequest = isAwaiting, Timestamp = now > task.Status.Timestamp ? now : task.Status.Timestamp,
    });
}
