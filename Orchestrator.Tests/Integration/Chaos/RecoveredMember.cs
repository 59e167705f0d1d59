using System.Buffers;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The on-disk state of a stopped manager, read with the manager's own recovery code.</summary>
internal sealed class RecoveredMember
{
    private readonly StoredSnapshot? _snapshot;
    private readonly ImmutableArray<LogEntry> _entries;

    private RecoveredMember(StoredSnapshot? snapshot, ImmutableArray<LogEntry> entries)
    {
        _snapshot = snapshot;
        _entries = entries;
    }

    /// <summary>The index of the newest snapshot; 0 if there is none.</summary>
    public ulong SnapshotIndex => _snapshot?.Position.Index ?? 0;

    public ulong LastIndex => _entries is [.., var last] ? last.Index : SnapshotIndex;

    public IEnumerable<LogEntry> Entries => _entries;

    public static RecoveredMember Open(string directory, string node)
    {
        var opened = RaftStorage.Open(
            new RaftStorageOptions
            {
                Directory = directory,
                Node = node,
                InitialMember = new NewMember(MemberId.None, new Membership { Incarnation = 0 }),
                KeptEntries = int.MaxValue,
                KeptBytes = long.MaxValue,
            },
            new PosixDisk(), RandomNumberGenerator.Fill, NullLogger.Instance);
        using (opened.Storage)
            return new RecoveredMember(opened.Snapshot, opened.State.Entries);
    }

    /// <summary>The state with every entry through the index applied.</summary>
    /// <param name="index">between <see cref="SnapshotIndex"/> and <see cref="LastIndex"/></param>
    public StateAtIndex StateAt(ulong index)
    {
        Assert.That(index, Is.InRange(SnapshotIndex, LastIndex), "the place that all states are compared at");
        return StateAt(index, _snapshot);
    }

    /// <summary>Replays the log up to the index without a snapshot. The log must be complete.</summary>
    public StateAtIndex Replayed(ulong index)
    {
        Assert.That(_entries[0].Index, Is.EqualTo(1));
        return StateAt(index, null);
    }

    private StateAtIndex StateAt(ulong index, StoredSnapshot? snapshot)
    {
        var store = new StateStore();
        var state = new ReplicatedState(store);
        if (snapshot is not null)
            state.ReadSnapshot(snapshot.Position.Index, snapshot.State)();
        var results = new CommandResults();
        var first = snapshot?.Position.Index ?? 0;
        foreach (var entry in _entries.Where(entry => entry.Index > first && entry.Index <= index))
        {
            if (state.Apply(entry) is { } applied)
                results.Add(applied);
        }
        var bytes = new ArrayBufferWriter<byte>();
        state.CaptureSnapshot()(bytes);
        return new StateAtIndex(store.Current, [.. bytes.WrittenSpan], results);
    }

    /// <summary>How many commands are in more than one of the entries on the disk.</summary>
    public int Repeated() => _entries
        .Where(entry => entry.Kind == EntryKind.Command && CommandEnvelope.IsEnvelope(entry.Payload.Span))
        .Select(entry => CommandEnvelope.Decode(entry.Payload))
        .CountBy(command => (command.Client, command.Sequence))
        .Count(command => command.Value > 1);

    /// <param name="Bytes">sessions and store, serialized as a snapshot at that index</param>
    public sealed record StateAtIndex(StateSnapshot Store, byte[] Bytes, CommandResults Results);
}

/// <summary>The result of each command, across all its copies in the log.</summary>
internal sealed class CommandResults
{
    private readonly Dictionary<(UInt128 Client, ulong Sequence), Applied> _first = [];
    private readonly List<string> _twice = [];

    public IReadOnlyList<string> Twice => _twice;

    public void Add(AppliedCommand command)
    {
        var id = (command.Client, command.Sequence);
        if (command.Result is { } result && !_first.TryAdd(id, result) && _first[id] != result)
            _twice.Add($"command {id.Sequence} of client {id.Client:x} gave {_first[id]} and then {result}");
    }
}
