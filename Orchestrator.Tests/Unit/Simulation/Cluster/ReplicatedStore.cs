using System.Buffers;
using System.Buffers.Binary;
using Orchestrator.Control.Store;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Plugs the production state machine into the Raft simulation instead of the test register.</summary>
internal sealed class ReplicatedStore : IMachine
{
    private const int HeaderSize = 3 * sizeof(ulong);

    private readonly ReplicatedState _state;

    private ReplicatedStore() => _state = new ReplicatedState(Store);

    public StateStore Store { get; } = new();

    public LogPosition Applied { get; private set; }

    public ulong Digest { get; private set; }

    /// <summary>The result of the last entry's command; null if it had none.</summary>
    public AppliedCommand? Answer { get; private set; }

    public static ReplicatedStore Restore(byte[] saved)
    {
        var store = new ReplicatedStore();
        if (saved.Length == 0)
            return store;
        store.Applied = new LogPosition(
            BinaryPrimitives.ReadUInt64LittleEndian(saved), BinaryPrimitives.ReadUInt64LittleEndian(saved.AsSpan(8)));
        store.Digest = BinaryPrimitives.ReadUInt64LittleEndian(saved.AsSpan(16));
        store._state.ReadSnapshot(store.Applied.Index, saved.AsMemory(HeaderSize))();
        return store;
    }

    public Outcome Apply(LogEntry entry)
    {
        Answer = _state.Apply(entry);
        Applied = entry.Position;
        // Members that disagree on whether a command was accepted must get different digests.
        Digest = (Digest * 31) + (Answer is { Result.Accepted: true } ? entry.Index : 0);
        return new Outcome(entry, null, HadEffect: false, 0);
    }

    public byte[] Save()
    {
        var output = new ArrayBufferWriter<byte>();
        BinaryPrimitives.WriteUInt64LittleEndian(output.GetSpan(HeaderSize), Applied.Index);
        BinaryPrimitives.WriteUInt64LittleEndian(output.GetSpan(HeaderSize)[8..], Applied.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(output.GetSpan(HeaderSize)[16..], Digest);
        output.Advance(HeaderSize);
        _state.CaptureSnapshot()(output);
        return output.WrittenSpan.ToArray();
    }
}
