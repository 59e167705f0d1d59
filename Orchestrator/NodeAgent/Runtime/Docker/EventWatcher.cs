using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Turns the engine's event stream into change hints. No change is lost: each new connection resumes from the last
/// event received, and triggers a full resync once the engine has accepted the subscription.
/// </summary>
internal sealed partial class EventWatcher(EngineClient client, ClusterId cluster, TimeProvider time, ILogger log)
{
    /// <summary>The event filter. It excludes the exec events that health checks cause every few seconds.</summary>
    private static readonly string[] Actions = ["start", "die", "oom", "destroy", "health_status"];

    /// <summary>The engine responds before it subscribes. Starting this much earlier replays the gap.</summary>
    private static readonly TimeSpan Overlap = TimeSpan.FromSeconds(1);

    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));
    private const int JitterSteps = 1000;

    public MemoryKills Kills { get; } = new(time.GetUtcNow());

    public async IAsyncEnumerable<RuntimeEvent> WatchAsync(
        ImageVolumeTracker volumes, [EnumeratorCancellation] CancellationToken ct)
    {
        var hints = new ChangeHints();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var pump = Task.WhenAll(PumpAsync(hints, stop.Token), volumes.PollAsync(hints.Add, stop.Token));
        try
        {
            while (true)
            {
                foreach (var hint in await hints.TakeAsync(ct))
                    yield return hint;
            }
        }
        finally
        {
            await stop.CancelAndWaitAsync(pump);
        }
    }

    /// <summary>The engine records a signal only among its recent events.</summary>
    public async Task<bool> HasKillEventAsync(string containerId, CancellationToken ct)
    {
        var filters = Filters.Write(("container", [containerId]), ("event", ["kill"]));
        var now = EngineTime.Query(EngineTime.Nanoseconds(time.GetUtcNow()));
        await using var stream = await client.OpenAsync($"events?since=1&until={now}&filters={filters}", ct);
        try
        {
            return await JsonSerializer.DeserializeAsyncEnumerable(
                stream, EngineJson.Default.Message, topLevelValues: true, ct)
                .AnyAsync(message => message?.Action == "kill", ct);
        }
        catch (JsonException e)
        {
            throw EngineFailures.Unparsable(client.Endpoint, e);
        }
    }

    private async Task PumpAsync(ChangeHints hints, CancellationToken ct)
    {
        var cursor = new Cursor { LastEventNanoseconds = EngineTime.Nanoseconds(time.GetUtcNow() - Overlap) };
        while (true)
        {
            try
            {
                await ReadAsync(hints, cursor, ct);
                LogEnded(client.Endpoint);
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                LogBroken(client.Endpoint, e.Message, ++cursor.ConsecutiveFailures);
            }
            // The engine may have stopped: a failed listing reveals that early.
            if (cursor.WasConnected)
                hints.AddAll();
            cursor.WasConnected = false;
            await Task.Delay(Retry.Delay(Math.Max(1, cursor.ConsecutiveFailures), Jitter()), time, ct);
        }
    }

    private async Task ReadAsync(ChangeHints hints, Cursor cursor, CancellationToken ct)
    {
        var filters = Filters.Write(("type", ["container"]), ("event", Actions), ("label", [Filters.Label(cluster)]));
        var path = $"events?since={EngineTime.Query(cursor.LastEventNanoseconds)}&filters={filters}";
        await using var stream = await client.OpenAsync(path, ct);
        (cursor.ConsecutiveFailures, cursor.WasConnected) = (0, true);
        hints.AddAll();
        await foreach (var change in JsonSerializer.DeserializeAsyncEnumerable(
            stream, EngineJson.Default.Message, topLevelValues: true, ct))
        {
            cursor.LastEventNanoseconds = Math.Max(cursor.LastEventNanoseconds, change?.TimeNano ?? 0);
            if (change?.Actor?.ID is not { Length: > 0 } id)
                continue;
            if (change is { Action: "oom", TimeNano: { } at })
                Kills.Add(id, DateTimeOffset.UnixEpoch.AddTicks(at / TimeSpan.NanosecondsPerTick));
            else if (change.Action == "destroy")
                Kills.Forget(id);
            hints.Add(id);
        }
    }

    /// <summary>The low digits of the clock are random enough for retry jitter.</summary>
    private double Jitter() => time.GetTimestamp() % JitterSteps / (double)JitterSteps;

    [LoggerMessage(LogLevel.Information, "The Docker engine at {Endpoint} closed its event stream; reconnecting")]
    private partial void LogEnded(string endpoint);

    [LoggerMessage(LogLevel.Warning,
        "The event stream of the Docker engine at {Endpoint} is broken, attempt {Attempt}: {Reason}")]
    private partial void LogBroken(string endpoint, string reason, int attempt);

    private sealed class Cursor
    {
        public long LastEventNanoseconds { get; set; }

        public int ConsecutiveFailures { get; set; }

        public bool WasConnected { get; set; }
    }
}
