using System.Globalization;
using MessagePack;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>How far a node has read its logs, and the numbers that it has given to their records.</summary>
[MessagePackObject]
public sealed record SpoolState
{
    [Key(0)] public ImmutableArray<SpooledSource> Sources { get; init; } = [];

    [Key(1)] public ImmutableArray<TailPosition> Files { get; init; } = [];
}

[MessagePackObject]
public sealed record SpooledSource
{
    [Key(0)] public required SinkCursor Cursor { get; init; }

    /// <summary>The source's last block, without its data; null if it has none.</summary>
    [Key(1)] public ArchiveBlock? Last { get; init; }
}

[MessagePackObject]
public sealed record SpoolFile
{
    [Key(0)] public ImmutableArray<ArchiveBlock> Blocks { get; init; } = [];

    /// <summary>The packed <see cref="SpoolState"/> after these blocks.</summary>
    [Key(1)] public ReadOnlyMemory<byte> State { get; init; }
}

/// <summary>Keeps a node's batches, as numbered files, until the managers have them. A batch and the positions after it
/// are saved in one atomic step before it is sent, so no crash gives a record's number to another record. The newest
/// file always stays, for its positions. Thread-safe, with one caller of <see cref="Add"/>.</summary>
internal sealed class ArchiveSpool(string directory, DiskEncryption encryption)
{
    private const string Suffix = ".batch";

    /// <summary>Batches of at least eight hours.</summary>
    private const int MaxFiles = 10_000;

    /// <summary>Above this part of a limit, the spool no longer waits for a third manager.</summary>
    private const int CrowdedDivisor = 16;

    private readonly ArchiveKeys _keys = new(Path.Combine(directory, ArchiveKeys.FileName), encryption);
    private readonly Lock _lock = new();
    private readonly SortedList<long, long> _lengths = [];
    private long _bytes;

    public long MaxBytes { get; init; } = 64L << 20;

    /// <summary>0 while there is no batch.</summary>
    public long Newest
    {
        get
        {
            lock (_lock)
                return _lengths.Count == 0 ? 0 : _lengths.Keys[^1];
        }
    }

    /// <summary>Further lines must wait in the runtime's log files. On a low disk, a few batches are too many.
    /// </summary>
    public bool IsFull
    {
        get
        {
            lock (_lock)
                return _lengths.Count > 1 && (_bytes >= MaxBytes || _lengths.Count >= MaxFiles
                    || DiskSpace.Of(directory)?.FreeBytes < 4 * _bytes);
        }
    }

    /// <returns>empty if the newest file is damaged. Older positions would reuse numbers, so all sources start anew.
    /// </returns>
    /// <exception cref="IOException">the directory cannot be read</exception>
    public SpoolState Load()
    {
        Directory.CreateDirectory(directory, DurableFile.OwnerOnlyDirectory);
        lock (_lock)
        {
            foreach (var file in new DirectoryInfo(directory).GetFiles($"*{Suffix}"))
                if (long.TryParse(file.Name[..^Suffix.Length], CultureInfo.InvariantCulture, out var number))
                    _lengths[number] = file.Length;
            _bytes = _lengths.Values.Sum();
        }
        return Read(Newest) is { } newest ? ArchiveCodec.Unpack<SpoolState>(newest.State.Span) : new();
    }

    /// <exception cref="IOException">nothing was added</exception>
    public void Add(ImmutableArray<ArchiveBlock> blocks, SpoolState state)
    {
        var file = new SpoolFile { Blocks = blocks, State = ArchiveCodec.Pack(state) };
        var (number, stored) = (Newest + 1, _keys.Seal(RecordSerializer.Serialize(file)));
        DurableFile.Replace(PathOf(number), stored);
        lock (_lock)
        {
            _lengths[number] = stored.Length;
            _bytes += stored.Length;
        }
    }

    /// <returns>the blocks of the next batches, and the number of the last of those batches</returns>
    /// <exception cref="IOException">a file cannot be read</exception>
    public (ImmutableArray<ArchiveBlock> Blocks, long Last) ReadAfter(long number, long maxBytes)
    {
        List<long> numbers = [];
        lock (_lock)
            foreach (var (next, length) in _lengths.Where(file => file.Key > number).TakeWhile(_ => maxBytes > 0))
            {
                numbers.Add(next);
                maxBytes -= length;
            }
        return ([.. numbers.SelectMany(next => Read(next)?.Blocks ?? [])], numbers.LastOrDefault(number));
    }

    /// <summary>Deletes the batches that all managers have. As the spool fills, two are enough, and finally one: the
    /// others then copy the blocks from those managers.</summary>
    /// <param name="durable">for each manager, the last batch on its disk</param>
    public void Release(IEnumerable<long> durable)
    {
        long[] best = [.. durable.OrderDescending()];
        lock (_lock)
            while (best.Length > 0 && _lengths.Count > 1)
            {
                var isCrowded = _bytes >= MaxBytes / CrowdedDivisor || _lengths.Count >= MaxFiles / CrowdedDivisor;
                var copies = IsFull ? 1 : Math.Min(isCrowded ? 2 : int.MaxValue, best.Length);
                var oldest = _lengths.Keys[0];
                if (oldest > best[copies - 1] || !FileErrors.Try(() => File.Delete(PathOf(oldest))))
                    return;
                _bytes -= _lengths.Values[0];
                _lengths.RemoveAt(0);
            }
    }

    /// <returns>null if the file is damaged or was released. A reader reports its numbers if they are missing.
    /// </returns>
    private SpoolFile? Read(long number)
    {
        try
        {
            return _keys.Open(File.ReadAllBytes(PathOf(number))) is { } content
                ? RecordSerializer.Deserialize<SpoolFile>(content)
                : null;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private string PathOf(long number) =>
        Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{number:D12}{Suffix}"));
}
