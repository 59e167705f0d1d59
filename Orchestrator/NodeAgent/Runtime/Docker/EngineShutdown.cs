using System.Text.Json;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Detects whether a container ended because the engine restarted.
/// The engine records neither why a container ended nor when the engine started. But it keeps its events in memory
/// only, so a start or exit before the oldest event happened under an earlier engine process. Without live-restore, no
/// container survives that process: it stops them, or after a crash its successor does.
/// </summary>
internal sealed class EngineShutdown(EngineClient client, TimeProvider time)
{
    /// <summary>The engine keeps only 256 events, a few of which may be newer than the request.</summary>
    private const int NearlyFull = 200;

    /// <summary>
    /// UTC ticks; the maximum until live-restore is seen enabled. The engine reports only its present setting, so an
    /// exit before that moment may have happened without live-restore.
    /// </summary>
    private long _liveRestoreSince = long.MaxValue;

    /// <summary>The restart that enables live-restore still ends all containers.</summary>
    public void SetLiveRestore(bool isEnabled)
    {
        if (isEnabled)
            Interlocked.CompareExchange(ref _liveRestoreSince, time.GetUtcNow().UtcTicks, long.MaxValue);
        else
            Volatile.Write(ref _liveRestoreSince, long.MaxValue);
    }

    /// <inheritdoc cref="IEngineRuntime.EndedWithEngineAsync"/>
    public async Task<bool> EndedWithEngineAsync(ContainerObservation ended, CancellationToken ct)
    {
        if (ended.StartedAt is not { } started || await FindEngineStartAsync(ended, ct) is not { } engineStart
            || engineStart <= EngineTime.Nanoseconds(started))
            return false;
        var info = await client.GetInfoAsync(ct);
        if (!info.LiveRestoreEnabled)
            return true;
        return ended.FinishedAt is { } finished && EngineTime.Nanoseconds(finished) < engineStart
            && finished.UtcTicks < Volatile.Read(ref _liveRestoreSince);
    }

    /// <returns>
    /// in nanoseconds, the earliest known moment of the present engine process; null if that process has started the
    /// container, or if its start is unknown
    /// </returns>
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
        // A later time means that the clock was set back.
        return await FindBridgeCreationAsync(ct) is { } created && created <= now ? created : null;
    }

    /// <summary>An engine creates its default network again at each start that no container has survived.</summary>
    private async Task<long?> FindBridgeCreationAsync(CancellationToken ct)
    {
        var bridge = await client.FindAsync(
            (docker, token) => docker.Networks.InspectNetworkAsync("bridge", token), ct);
        return bridge is null ? null : EngineTime.Nanoseconds(bridge.Created.ToUniversalTime());
    }
}
