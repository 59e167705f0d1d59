using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

public sealed record RaftNodeOptions
{
    public static readonly TimeSpan DefaultHeartbeat = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan DefaultElection = TimeSpan.FromSeconds(1);

    public const int DefaultSnapshotEntries = 10_000;

    private const int ProposalBytesLimit = 1024 * 1024 * 1024;

    /// <summary>Dedicated to the log; created if missing.</summary>
    public required string Directory { get; init; }

    /// <summary>Node id of this manager. A directory that another node wrote is rejected.</summary>
    public required string Node { get; init; }

    /// <summary>This manager's address for peers; empty while it has none.</summary>
    public string Address { get; init; } = "";

    /// <summary>The resolution of all times below, from 10 ms to 1 s.</summary>
    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The leader's heartbeat interval, a whole number of ticks.</summary>
    public TimeSpan Heartbeat { get; init; } = DefaultHeartbeat;

    /// <summary>The minimum election timeout, at least 5 heartbeats. The actual one is up to twice as long.</summary>
    public TimeSpan Election { get; init; } = DefaultElection;

    public int MaxProposalBytes { get; init; } = IProposer.MaxCommandBytes;

    /// <summary>The capacity of the proposal queue and of the request queue. Further callers wait.</summary>
    public int InboxCapacity { get; init; } = 1024;

    /// <summary>How many callers may wait for queue space; more are rejected.</summary>
    public int MaxWaiting { get; init; } = 16 * 1024;

    /// <summary>The maximum number of proposals that the loop has accepted but not resolved.</summary>
    public int MaxOutstanding { get; init; } = 4096;

    /// <summary>The maximum total size of those proposals; one always fits.</summary>
    public long MaxOutstandingBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>A proposal or read fails after this time, even if there is a leader.</summary>
    public TimeSpan ProposalTimeout { get; init; } = TimeSpan.FromSeconds(30);

    public int SnapshotEntries { get; init; } = DefaultSnapshotEntries;

    /// <summary>Unless null, replaces <see cref="SnapshotEntries"/>. Must not block the node's loop.</summary>
    public Func<ulong?> SnapshotEntriesOverride { get; init; } = static () => null;

    /// <summary>Bytes of commands after which a snapshot is taken at the latest, even after fewer entries.</summary>
    public long SnapshotBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>How many entries covered by a snapshot are kept for slightly lagging members.</summary>
    public int KeptEntries { get; init; } = 1000;

    /// <summary>The maximum total size of those entries.</summary>
    public long KeptBytes { get; init; } = 8 * 1024 * 1024;

    public long SegmentBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>How long a stop waits for the disk before it gives up.</summary>
    public TimeSpan StopGrace { get; init; } = TimeSpan.FromSeconds(5);

    internal int ElectionTicks => TicksOf(Election);

    internal int MaxElectionTicks => 2 * ElectionTicks;

    internal int TicksOf(TimeSpan time) => (int)Math.Min(time.Ticks / Tick.Ticks, int.MaxValue);

    public void Validate()
    {
        ArgumentException.ThrowIfNullOrEmpty(Directory);
        ArgumentException.ThrowIfNullOrEmpty(Node);
        ValidateTimes();
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxProposalBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxProposalBytes, ProposalBytesLimit);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(InboxCapacity);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxWaiting, InboxCapacity);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxOutstanding);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxOutstanding, ClientSessions.MaxResultsPerClient);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxOutstandingBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(SnapshotEntries);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(SnapshotBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(KeptEntries);
        ArgumentOutOfRangeException.ThrowIfNegative(KeptBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(SegmentBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(StopGrace, TimeSpan.Zero);
    }

    internal RaftOptions ForCore(MemberId self, int seed)
    {
        var core = new RaftOptions
        {
            Self = self,
            Seed = seed,
            HeartbeatTicks = TicksOf(Heartbeat),
            ElectionTicks = ElectionTicks,
            MaxEntryBytes = MaxProposalBytes + CommandEnvelope.HeaderSize,
        };
        core = core with { MaxUncommittedBytes = Math.Max(core.MaxUncommittedBytes, 2L * core.MaxEntryBytes) };
        core.Validate();
        return core;
    }

    private void ValidateTimes()
    {
        if (Tick < TimeSpan.FromMilliseconds(10) || Tick > TimeSpan.FromSeconds(1))
            throw Invalid($"the tick is {Text(Tick)}: it must be between 10 ms and 1 s");
        if (Heartbeat < Tick || Heartbeat.Ticks % Tick.Ticks != 0)
            throw Invalid($"the heartbeat is {Text(Heartbeat)}: it must be a multiple of the tick ({Text(Tick)})");
        if (Election < 5 * Heartbeat || Election.Ticks % Tick.Ticks != 0)
            throw Invalid($"the election timeout is {Text(Election)}: it must be a multiple of the tick ({Text(Tick)}) "
                + $"and at least five heartbeats ({Text(5 * Heartbeat)}), so that one or two lost messages do not "
                + "trigger an election");
        if (Election > TimeSpan.FromMinutes(1))
            throw Invalid($"the election timeout is {Text(Election)}: it must be at most 1 min");
        if (ProposalTimeout < 3 * Election)
            throw Invalid($"the proposal timeout is {Text(ProposalTimeout)}: it must be at least three election "
                + $"timeouts ({Text(3 * Election)}), so that requests do not fail during a leader change");
    }

    private static string Text(TimeSpan time) => $"{time.TotalMilliseconds:0.###} ms";

    private static ArgumentException Invalid(string message) => new(message);
}
