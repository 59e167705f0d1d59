using System.Text.Json;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Detects whether a container ended because the Docker engine restarted.</summary>
/// <remarks>The engine records neither why a container ended nor when the engine started. But it keeps events only in
/// memory, so a container that started before the oldest event was started by an earlier engine process. Without
/// live-restore, no container survives a restart: the old process stops it at shutdown, or the new process stops it
/// after a crash.</remarks>
internal sealed class EngineShutdown(EngineClient client, TimeProvider time)
{
    /// <summary>The engine keeps only 256 events, a few of which may be newer than the request.</summary>
    private const int NearlyFull = 200;

    /// <summary>When live-restore was first seen enabled, in UTC ticks; the maximum while it is disabled. The engine
    /// reports only its present setting, so an earlier exit may have happened without live-restore.</summary>
    private long _liveRestoreSince = long.MaxValue;

    /// <summary>Records the time, because the restart that enables live-restore still ends all containers.</summary>
    public void SetLiveRestore(bool isEnabled)
    {
        if (isEnabled)
            Interlocked.CompareExchange(ref _liveRestoreSince, time.GetUtcNow().UtcTicks, long.MaxValue);
        else
            Volatile.Write(ref _liveRestoreSince, long.MaxValue);
    }

    public async Task<bool> EndedWithEngineAsync(ContainerObservation ended, CancellationToken ct)
    {
        if (ended.StartedAt is not { } started || await FindEngineStartAsync(ended, ct) is not { } engineStart)
            return false;
        if (engineStart <= EngineTime.Nanoseconds(started))
            return false; // the current engine process started the container
        var info = await client.GetInfoAsync(ct);
        if (!info.LiveRestoreEnabled)
            return true;
        // With live-restore, only the restart that enabled it can have ended the container.
        if (ended.FinishedAt is not { } finished)
            return false;
        var endedBeforeEngineStart = EngineTime.Nanoseconds(finished) < engineStart;
        var endedBeforeLiveRestore = finished.UtcTicks < Volatile.Read(ref _liveRestoreSince);
        return endedBeforeEngineStart && endedBeforeLiveRestore;
    }

    /// <summary>Estimates when the current engine process started, from its oldest event.</summary>
    /// <returns>Unix nanoseconds; null if unknown, or if the events include the container's start</returns>
    private async Task<long?> FindEngineStartAsync(ContainerObservation ended, CancellationToken ct)
    {
        var now = EngineTime.Nanoseconds(time.GetUtcNow());
        var (oldest, count) = (now, 0);
        try
        {
            // Streams use a new connection, which an engine that is shutting down no longer accepts.
            await using var stream = await client.OpenAsync($"events?since=1&until={EngineTime.Query(now)}", ct);
            await foreach (var message in JsonSerializer.DeserializeAsyncEnumerable(
                stream, EngineJson.Default.Message, topLevelValues: true, ct))
            {
                if (message?.Action == "start" && message.Actor?.ID == ended.ContainerId)
                    return null;
                oldest = Math.Min(oldest, message?.TimeNano ?? now);
                count++;
            }
        }
        catch (JsonException e)
        {
            throw EngineFailures.Unparsable(client.Endpoint, e);
        }
        if (count < NearlyFull)
            return oldest; // the engine has dropped no older event
        // Older events may be lost, so use the bridge's creation time, unless the clock has been set back since.
        return await FindBridgeCreationAsync(ct) is { } created && created <= now ? created : null;
    }

    /// <summary>The engine recreates its default bridge at each start, unless a container has survived.</summary>
    private async Task<long?> FindBridgeCreationAsync(CancellationToken ct)
    {
        var bridge = await client.FindAsync(
            (docker, token) => docker.Networks.InspectNetworkAsync("bridge", token), ct);
        return bridge is null ? null : EngineTime.Nanoseconds(bridge.Created.ToUniversalTime());
    }
}
