using System.Text.Json;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// The engine records neither why a container ended nor when the engine started. But it keeps its events in memory
/// only, so an exit before the oldest event happened under an earlier engine process.
/// </summary>
internal sealed class EngineShutdown(EngineClient client, TimeProvider time)
{
    /// <summary>
    /// The engine buffers 256 events, a few of which may be newer than the request. A full buffer may have lost older
    /// events, and proves nothing.
    /// </summary>
    private const int NearlyFull = 200;

    /// <summary>
    /// UTC ticks; the maximum until live-restore is seen enabled. The engine reports only its present setting, so an
    /// exit before that moment may have happened without live-restore.
    /// </summary>
    private long _liveRestoreSince = long.MaxValue;

    /// <summary>The restart that enables live-restore still ends all containers.</summary>
    public void NoteLiveRestore(bool isEnabled)
    {
        if (isEnabled)
            Interlocked.CompareExchange(ref _liveRestoreSince, time.GetUtcNow().UtcTicks, long.MaxValue);
        else
            Volatile.Write(ref _liveRestoreSince, long.MaxValue);
    }

    /// <inheritdoc cref="IEngineRuntime.EndedWithEngineAsync"/>
    public async Task<bool> HasEndedAsync(ContainerObservation ended, CancellationToken ct)
    {
        if (ended.FinishedAt is not { } finished)
            return false;
        try
        {
            // Streams use a new connection, which an engine that is shutting down no longer accepts.
            await using var stream = await client.OpenAsync(
                $"events?since=1&until={EngineTime.Query(EngineTime.Nanoseconds(time.GetUtcNow()))}", ct);
            var count = 0;
            await foreach (var message in JsonSerializer.DeserializeAsyncEnumerable(
                stream, EngineJson.Default.Message, topLevelValues: true, ct))
                if (message?.TimeNano <= EngineTime.Nanoseconds(finished) || ++count >= NearlyFull)
                    return false;
        }
        catch (JsonException e)
        {
            throw EngineFailures.NotUnderstood(client.Endpoint, e);
        }
        var info = await client.AskAsync((docker, token) => docker.System.GetSystemInfoAsync(token), ct);
        return !info.LiveRestoreEnabled || finished.UtcTicks < Volatile.Read(ref _liveRestoreSince);
    }
}
