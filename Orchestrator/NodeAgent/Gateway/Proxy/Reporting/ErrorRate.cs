using Microsoft.AspNetCore.Http;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

/// <summary>Decides whether one service has a sustained rate of server errors; see <see cref="ErrorRates"/>. Only
/// requests that were sent to a task count, so a maintenance page or a limit does not.</summary>
internal sealed class ErrorRate(TimeProvider time)
{
    /// <summary>A high rate ends when this many minutes together stay below half of the limit.</summary>
    private const int RecoveryMinutes = 2;

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();

    /// <summary>The last complete minutes, oldest first.</summary>
    private readonly Queue<(long Requests, long Errors)> _minutes = [];
    private long _minute;
    private long _requests;
    private long _errors;
    private bool _isHigh;

    public bool IsHigh
    {
        get
        {
            Advance();
            return Volatile.Read(ref _isHigh);
        }
    }

    /// <param name="hasFailedLate">see <see cref="Exchange.HasFailedLate"/></param>
    public void Record(int status, bool hasFailedLate)
    {
        Advance();
        Interlocked.Increment(ref _requests);
        // The two statuses reject one request, such as a scanner's.
        if (hasFailedLate || status is >= StatusCodes.Status500InternalServerError
            and not (StatusCodes.Status501NotImplemented or StatusCodes.Status505HttpVersionNotsupported))
            Interlocked.Increment(ref _errors);
    }

    private void Advance()
    {
        var now = (long)time.GetElapsedTime(_started).TotalMinutes;
        if (now <= Volatile.Read(ref _minute))
            return;
        lock (_gate)
        {
            for (var ended = Math.Min(now - _minute, ErrorRates.Minutes + 1); ended > 0; ended--)
                EndMinute();
            Volatile.Write(ref _minute, Math.Max(now, _minute));
        }
    }

    private void EndMinute()
    {
        _minutes.Enqueue((Interlocked.Exchange(ref _requests, 0), Interlocked.Exchange(ref _errors, 0)));
        if (_minutes.Count > ErrorRates.Minutes)
            _minutes.Dequeue();
        var latest = _minutes.TakeLast(RecoveryMinutes).ToList();
        var hasRecovered = !Reaches(
            latest.Sum(minute => minute.Requests), latest.Sum(minute => minute.Errors), ErrorRates.Percent / 2.0);
        var isSustained = _minutes.Count == ErrorRates.Minutes
            && _minutes.All(minute => Reaches(minute.Requests, minute.Errors, ErrorRates.Percent))
            && _minutes.Sum(minute => minute.Errors) >= ErrorRates.MinErrors;
        Volatile.Write(ref _isHigh, _isHigh ? !hasRecovered : isSustained);

        static bool Reaches(long requests, long errors, double percent) =>
            errors > 0 && errors * 100 >= requests * percent;
    }
}
