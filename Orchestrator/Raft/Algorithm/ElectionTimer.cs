namespace Orchestrator.Raft.Algorithm;

/// <summary>The randomized election timeout, in ticks.</summary>
/// <remarks>As in an accrual failure detector, the recent delays of heartbeats decide how long a silence is tolerated.
/// A saturated host delays them before it misses a whole timeout, whereas a leader that freezes was punctual.</remarks>
internal sealed class ElectionTimer
{
    /// <summary>Ticks of grace for each tick by which a heartbeat was late.</summary>
    private const int GracePerDelay = 10;

    private readonly int _electionTicks;
    private readonly int _maxGrace;

    /// <summary>The longest punctual interval. The ticks of two members are not aligned, which adds one.</summary>
    private readonly int _punctualTicks;
    private readonly Random _random;
    private int _elapsed;
    private int _timeout;
    private int _grace;
    private int _graceAge;
    private int _graceLeft;
    private bool _leaderIsLost;

    public ElectionTimer(RaftOptions options)
    {
        _electionTicks = options.ElectionTicks;
        _maxGrace = options.GraceTicks;
        _punctualTicks = options.HeartbeatTicks + 1;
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
        if (++_graceAge >= 2 * _electionTicks) // by default, the longest grace period shrinks to none in 2 minutes
            (_grace, _graceAge) = (Math.Max(0, _grace - 1), 0);
        if (isLeaderBusy && _graceLeft > 0 && _elapsed == _electionTicks - 1)
            _graceLeft--;
        else
            _elapsed++;
    }

    /// <summary>Called for a message from the known leader, before the restart.</summary>
    public void RecordDelay() =>
        _grace = Math.Clamp((TicksSinceRestart - _punctualTicks) * GracePerDelay, _grace, _maxGrace);

    public void EndGrace() => _graceLeft = 0;

    /// <summary>Picks a new random timeout, so that a tie between members does not repeat.</summary>
    public void Restart()
    {
        (_elapsed, TicksSinceRestart) = (0, 0);
        _graceLeft = _grace;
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
