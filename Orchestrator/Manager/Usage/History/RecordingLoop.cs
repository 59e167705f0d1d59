using System.Runtime.InteropServices;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>Samples resource usage on the leader, and stores it at the history's finest resolution: one set of data
/// points for each step of 10 s.</summary>
internal sealed class RecordingLoop(
    HistoryStore history, StateStore store, Func<UsageSnapshot> usage, TimeProvider time)
{
    public async Task RunAsync(CancellationToken ct)
    {
        var (resolution, now) = (HistoryTier.Finest, time.GetUtcNow().ToUnixTimeSeconds());
        var recordedUntil = history.FrameStarts(resolution).Where(start => start < now)
            .Select(start => start + resolution.Step).DefaultIfEmpty(now).Max();
        var recorder = new UsageRecorder(DateTimeOffset.FromUnixTimeSeconds(recordedUntil));
        while (true)
        {
            await Task.Delay(UntilNextSample(usage().Period, time.GetUtcNow()), time, ct);
            var at = time.GetUtcNow();
            if (recorder.TakeFrame(at) is { } frame)
                history.Append(resolution, frame.Start, CollectionsMarshal.AsSpan(frame.Rows));
            recorder.Sample(store.Current, usage(), at);
        }
    }

    /// <summary>Samples about as often as nodes report, at an interval that divides the step. The offset of 500 ms from
    /// the step's boundaries ensures that an imprecise timer leaves no step without a sample.</summary>
    private static TimeSpan UntilNextSample(TimeSpan reportPeriod, DateTimeOffset now)
    {
        var intervalMs = reportPeriod.TotalSeconds switch { < 5 => 2_000, < 10 => 5_000, _ => 10_000 };
        var waitMs = intervalMs - ((now.ToUnixTimeMilliseconds() - 500) % intervalMs);
        return TimeSpan.FromMilliseconds(waitMs < 100 ? waitMs + intervalMs : waitMs);
    }
}
