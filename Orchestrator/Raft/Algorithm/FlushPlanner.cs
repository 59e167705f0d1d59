using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>Batches disk writes: at most one is in flight, and everything pending goes into the next.</summary>
internal sealed class FlushPlanner(RaftLog log, HardState durable)
{
    private HardState _durable = durable;
    private HardState _submitted = durable;
    private Flush? _inFlight;
    private int _ticksInFlight;

    /// <summary>The current term and vote, which may not be durable yet.</summary>
    public HardState Current { get; set; } = durable;

    /// <summary>The current term and vote are durable.</summary>
    public bool IsTermDurable => _durable == Current;

    /// <summary>A snapshot chunk that is not durable yet.</summary>
    public Message.SnapshotChunk? Chunk { get; private set; }

    /// <summary>The last chunk is pending or being installed, so the log is about to be replaced.</summary>
    public bool IsInstalling => Chunk is { IsLast: true };

    /// <param name="ticks">the timeout of a write</param>
    public bool IsStalled(int ticks) => _inFlight is not null && _ticksInFlight >= ticks;

    public void Tick()
    {
        if (_inFlight is not null)
            _ticksInFlight++;
    }

    public void Write(Message.SnapshotChunk chunk)
    {
        Invariant.Require(Chunk is null, "one piece of a snapshot at a time");
        Chunk = chunk;
    }

    /// <summary>The next write; null if one is in flight or nothing is pending.</summary>
    /// <param name="mayInstall">false while committed entries are being applied, which must finish before a snapshot
    /// replaces the state machine</param>
    public Flush? Take(bool mayInstall)
    {
        if (_inFlight is not null)
            return null;
        var installs = IsInstalling && mayInstall;
        var chunk = IsInstalling && !mayInstall ? null : Chunk;
        var changed = _submitted != Current;
        if (!changed && chunk is null && !log.HasUnflushed)
            return null;
        var hardState = changed ? Current : (HardState?)null;
        _submitted = Current;
        _ticksInFlight = 0;
        return _inFlight = new Flush
        {
            HardState = hardState,
            Chunk = chunk,
            Installs = installs,
            Entries = installs ? [] : log.TakeUnflushed(),
        };
    }

    public void Complete(Flush flush)
    {
        Invariant.Require(ReferenceEquals(flush, _inFlight), "the flush that is reported is the one under way");
        _inFlight = null;
        _durable = flush.HardState ?? _durable;
        if (flush.Chunk is not null)
            Chunk = null;
        if (flush.Installs)
            log.StartAt(flush.Chunk!.Position);
        else
            log.FlushDone();
    }
}
