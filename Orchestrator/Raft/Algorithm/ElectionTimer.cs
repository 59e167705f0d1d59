namespace Orchestrator.Raft.Algorithm;

/// <summary>The randomized election timeout, in ticks.</summary>
internal sealed class ElectionTimer
{
    private readonly int _electionTicks;
    private readonly Random _random;
    private int _elapsed;
    private int _timeout;
    private bool _leaderIsLost;

    public ElectionTimer(int electionTicks, int seed)
    {
        _electionTicks = electionTicks;
        _random = new Random(seed);
        Restart();
    }

    public bool IsOver => _elapsed >= _timeout;

    /// <summary>The leader, if one is known, was heard from within the minimum election timeout.</summary>
    public bool IsFresh => _elapsed < _electionTicks && !_leaderIsLost;

    public void Tick() => _elapsed++;

    /// <summary>Picks a new random timeout, so that a tie between members does not repeat.</summary>
    public void Restart()
    {
        _elapsed = 0;
        _leaderIsLost = false;
        _timeout = _random.Next(_electionTicks, 2 * _electionTicks);
    }

    /// <summary>The leader is probably down: shortens the timeout to a small random wait.</summary>
    public void Shorten()
    {
        _leaderIsLost = true;
        var wait = _random.Next(Math.Min(2, _electionTicks / 2), Math.Max(3, _electionTicks / 2));
        _timeout = Math.Min(_timeout, _elapsed + wait);
    }
}
