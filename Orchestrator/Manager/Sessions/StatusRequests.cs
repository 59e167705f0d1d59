namespace Orchestrator.Manager.Sessions;

/// <summary>The leader's requests that one session's agent confirms its statuses. The first is due at once.
/// Thread-safe.</summary>
/// <remarks>A confirmation counts for the time of its request, because either message may be delayed.</remarks>
internal sealed class StatusRequests
{
    private readonly Lock _lock = new();
    private bool _isWanted = true;
    private DateTimeOffset? _openSince;

    public bool IsDue
    {
        get
        {
            lock (_lock)
                return _isWanted && _openSince is null;
        }
    }

    public void Want()
    {
        lock (_lock)
            _isWanted = true;
    }

    /// <summary>Call this only after the agent has been sent its assignments.</summary>
    /// <returns>whether to send a request now</returns>
    public bool TryOpen(DateTimeOffset now)
    {
        lock (_lock)
        {
            if (!IsDue)
                return false;
            (_isWanted, _openSince) = (false, now);
            return true;
        }
    }

    /// <returns>the time that the agent has confirmed; null if no request was open</returns>
    public DateTimeOffset? Close()
    {
        lock (_lock)
        {
            var since = _openSince;
            _openSince = null;
            return since;
        }
    }
}
