namespace Orchestrator.Raft.Algorithm;

/// <summary>The randomized election timeout, in ticks.</summary>
internal sealed class ElectionTimer
{
    private readonly int _electionTicks;
    private readonly int _graceTicks;
    private readonly Random _random;
    private int _elapsed;
    private int _timeout;
    private int _graceLeft;
    private bool _leaderIsLost;

    public ElectionTimer(RaftOptions options)
    {
        _electionTicks = options.ElectionTicks;
        _graceTicks = options.GraceTicks;
        _random = new Random(options.Seed);
        Restart();
    }

    public bool IsExpired => _elapsed >= _timeout;

    /// <summary>The leader, if one is known, has sent a message within the minimum election timeout.</summary>
    public bool HasRecentLeaderContact => _elapsed < _electionTicks && !_leaderIsLost;

    /// <summary>Ticks since the last restart, including those of the grace period.</summary>
    public int TicksSinceRestart { get; private set; }

    /// <summary>
    /// For a busy leader (silent, but its host is up), the timer pauses for a grace period just before the minimum
    /// timeout. The random part then still follows, and keeps the followers from campaigning together.
    /// </summary>
    public void Tick(bool isLeaderBusy)
    {
        TicksSinceRestart++;
        if (isLeaderBusy && _graceLeft > 0 && _elapsed == _electionTicks - 1)
            _graceLeft--;
        else
            _elapsed++;
    }

    public void EndGrace() => _graceLeft = 0;

    /// <summary>Picks a new random timeout, so that a tie between members does not repeat.</summary>
    public void Restart()
    {
        (_elapsed, TicksSinceRestart) = (0, 0);
        _graceLeft = _graceTicks;
        _leaderIsLost = false;
        _timeout = _random.Next(_electionTicks, 2 * _electionTicks);
    }

    /// <summary>The leader is probably down: shortens the timeout to a small random wait.</summary>
    public void Shorten()
    {
        _leaderIsLost = true;
        EndGrace();
        var wait = _random.Next(Math.Min(2, _electionTicks / 2), Math.Max(3, _electionTicks / 2));
        _timeout = Math.Min(_timeout, _elapsed + wait);
    }
}
