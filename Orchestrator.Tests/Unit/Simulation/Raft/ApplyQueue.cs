using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>A process's state machine, with its pending entries and reads.</summary>
internal sealed class ApplyQueue
{
    private readonly World _world;
    private readonly MemberProcess _process;
    private readonly Queue<LogEntry> _entries = new();
    private readonly List<ReadReady> _reads = [];

    public ApplyQueue(World world, MemberProcess process)
    {
        _world = world;
        _process = process;
        var snapshot = process.Member.Disk.Snapshot;
        Machine = world.Users.Restore(snapshot.State);
        Membership = snapshot.Membership;
    }

    public IMachine Machine { get; private set; }

    /// <summary>The membership as of the last applied entry.</summary>
    public Membership Membership { get; private set; }

    public void Add(ImmutableArray<LogEntry> committed)
    {
        foreach (var entry in committed)
            _entries.Enqueue(entry);
        if (!_world.IsHealed && _world.Chance(_world.Profile.ApplyLag))
            PlanApply(_world.Random.Next(5 * (int)Timeline.Tick));
        else
            ApplyAll();
    }

    public void Add(ReadReady read)
    {
        if (read.Index == 0)
            _world.Users.Refused(_process, read.RequestId);
        else
            _reads.Add(read);
        ServeReads();
    }

    /// <summary>Replaces the state with a snapshot from the leader.</summary>
    public void Restore(StoredSnapshot snapshot)
    {
        Machine = _world.Users.Restore(snapshot.State);
        Membership = snapshot.Membership;
        while (_entries.TryPeek(out var entry) && entry.Index <= Machine.Applied.Index)
            _entries.Dequeue();
        _world.Checker.Applied(_process);
        ServeReads();
    }

    private void PlanApply(long delay) => _world.Time.After(delay, () => _process.Input(ApplyAll));

    private void ApplyAll()
    {
        while (_entries.TryDequeue(out var entry))
        {
            if (!_process.Survives())
                return;
            Apply(entry);
        }
    }

    private void Apply(LogEntry entry)
    {
        SafetyViolation.Unless(entry.Index == Machine.Applied.Index + 1, "entries are applied in order, once",
            () => $"{_process.Member.Id}: {entry.Position} behind {Machine.Applied}");
        var outcome = Machine.Apply(entry);
        if (entry.Kind == EntryKind.Membership)
            Membership = MembershipCodec.Decode(entry.Payload.Span);
        _world.Checker.Applied(_process);
        _process.Core.Applied(entry.Index);
        _world.Users.Applied(_process, outcome);
        ServeReads();
    }

    private void ServeReads()
    {
        for (var i = _reads.Count - 1; i >= 0; i--)
        {
            var read = _reads[i];
            if (read.Index > Machine.Applied.Index)
                continue;
            _reads.RemoveAt(i);
            _world.Users.MayRead(_process, read.RequestId);
        }
    }
}
