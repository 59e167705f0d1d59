using System.Buffers;
using System.Text;
using System.Text.Json;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Every key that was put, with the index of the entry that put it last.</summary>
/// <param name="Applied">index of the last entry that put something</param>
internal sealed record DotNextContents(long Applied, ImmutableSortedDictionary<string, long> Keys);

/// <summary>
/// The state machine of a DotNext member, with state in memory and snapshots on disk. The package's base class decides
/// when a snapshot is written, restored and removed.
/// </summary>
internal sealed class DotNextState(string directory, int snapshotEntries)
    : SimpleStateMachine(new DirectoryInfo(directory))
{
    private const byte End = (byte)' ';

    private DotNextContents _contents = new(0, ImmutableSortedDictionary<string, long>.Empty);

    public DotNextContents Contents => Volatile.Read(ref _contents);

    /// <param name="bytes">minimum size; shorter commands are padded</param>
    public static byte[] Put(string key, int bytes = 0) => Encoding.UTF8.GetBytes($"{key} ".PadRight(bytes, 'x'));

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        // A leader begins its term with an empty entry. Snapshots are not passed to this method.
        if (entry.TryGetPayload(out var payload) && !payload.IsEmpty)
        {
            var end = payload.PositionOf(End) ?? throw new InvalidDataException($"entry {entry.Index} is nobody's");
            var key = Encoding.UTF8.GetString(payload.Slice(0, end));
            var keys = _contents.Keys.SetItem(key, entry.Index);
            Volatile.Write(ref _contents, new DotNextContents(entry.Index, keys));
        }
        return ValueTask.FromResult(entry.Index % snapshotEntries == 0);
    }

    protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) =>
        writer.Invoke(JsonSerializer.SerializeToUtf8Bytes(Contents), token);

    protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
    {
        var json = await File.ReadAllBytesAsync(snapshotFile.FullName, token);
        Volatile.Write(ref _contents, JsonSerializer.Deserialize<DotNextContents>(json)!);
    }
}
