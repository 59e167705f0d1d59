using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

/// <summary>A member's storage with test helpers.</summary>
internal sealed class StorageBench : IDisposable
{
    private readonly OpenedStorage _opened;

    private StorageBench(OpenedStorage opened) => _opened = opened;

    public static StoredMember Member { get; } = new()
    {
        Id = new MemberId(7),
        Node = "node-1",
        HardState = new HardState(3, new MemberId(7)),
        Initial = Alone(7),
    };

    public RaftStorage Storage => _opened.Storage;

    public RecoveredState State => _opened.State;

    public StoredSnapshot? Snapshot => _opened.Snapshot;

    public IEnumerable<string> Texts => State.Entries.Select(entry => Encoding.UTF8.GetString(entry.Payload.Span));

    public static RaftStorageOptions Options(string directory) => new()
    {
        Directory = directory,
        Node = Member.Node,
        InitialMember = new NewMember(Member.Id, Member.Initial),
    };

    public static StorageBench Open(RaftStorageOptions options, ILogDisk? disk = null) =>
        new(RaftStorage.Open(options, disk ?? new PosixDisk(), IdSource.Secure.Fill, NullLogger.Instance));

    public static Membership Alone(ulong id) => new()
    {
        Incarnation = 42,
        Members = [new Member(new MemberId(id), "node-1", "10.0.0.1:2377", IsVoter: true)],
        Removed = [new MemberId(3)],
    };

    /// <summary>Seeded random bytes, so that different ranges do not match by accident.</summary>
    public static byte[] Bytes(int length, int seed = 1)
    {
        var bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    /// <summary>A snapshot as a leader sends it.</summary>
    public static Message.SnapshotChunk[] Chunks(LogPosition position, byte[] state, int size)
    {
        var content = new List<byte>();
        SnapshotContent.Of(position, Alone(8), output => output.Write(state)).WriteTo(part => content.AddRange(part));
        return
        [
            .. content.Chunk(size).Select((bytes, i) => new Message.SnapshotChunk(
                new MemberId(8), new MemberId(7), 6, position, (long)i * size, content.Count, bytes)
            {
                Membership = Alone(8),
            }),
        ];
    }

    /// <summary>Appends one entry per text, starting at the given index, in one flush.</summary>
    public void Append(ulong first, ulong term, params string[] texts) => Storage.Save(new Flush
    {
        Entries = [.. texts.Select((text, i) => LogBench.Entry(first + (ulong)i, text, term))],
    });

    public ulong WriteSnapshot(ulong index, ulong term, byte[] state) =>
        Storage.WriteSnapshot(new(index, term), SnapshotContent.Of(new(index, term), Alone(7), output => output.Write(state)));

    public void Dispose() => Storage.Dispose();
}
