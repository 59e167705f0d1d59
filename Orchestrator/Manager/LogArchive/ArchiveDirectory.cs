using System.Globalization;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.LogArchive;

/// <summary>The files of a manager's archive: numbered segments, the floors and the keys.</summary>
/// <remarks>Every method may throw an <see cref="IOException"/>. Only one caller may write at a time.</remarks>
internal sealed class ArchiveDirectory(string path, DiskEncryption encryption)
{
    private const string Suffix = ".segment";

    public ArchiveKeys Keys { get; } = new(Path.Combine(path, ArchiveKeys.FileName), encryption);

    public DiskSpace? Disk => DiskSpace.Of(path);

    private string FloorsFile => Path.Combine(path, "floors");

    /// <summary>Reads the index of each segment, and cuts off what a crash has damaged.</summary>
    /// <param name="damaged">receives the path of each file that has lost blocks</param>
    public ArchiveIndex Load(Action<string> damaged)
    {
        Directory.CreateDirectory(path, DurableFile.OwnerOnlyDirectory);
        foreach (var leftover in Directory.GetFiles(path, "*.tmp"))
            File.Delete(leftover);
        var files = new DirectoryInfo(path).GetFiles($"*{Suffix}");
        // Only the last writes may not have been flushed, so the data of older files need not be read.
        var recent = files.Select(file => file.LastWriteTimeUtc).DefaultIfEmpty(DateTime.UnixEpoch).Max()
            - TimeSpan.FromMinutes(2);
        var index = ArchiveIndex.Empty with { Floors = ReadFloors() };
        foreach (var file in files)
            if (long.TryParse(file.Name[..^Suffix.Length], NumberStyles.None, CultureInfo.InvariantCulture, out var n)
                && Recover(file, n, verifiesData: file.LastWriteTimeUtc >= recent, damaged) is { } segment)
                index = index.With(segment);
        return index;
    }

    public ArchiveFile Open(ArchiveSegment segment) => new(PathOf(segment.Number), Keys);

    /// <returns>the file's new length</returns>
    public long Append(ArchiveSegment segment, IReadOnlyList<ArchiveBlock> blocks)
    {
        var run = ArchiveFile.EncodeRun(blocks, Keys);
        using var file = new FileStream(PathOf(segment.Number), new FileStreamOptions
        {
            Mode = segment.Length == 0 ? FileMode.Create : FileMode.Open, Access = FileAccess.Write, BufferSize = 0,
            Share = FileShare.ReadWrite | FileShare.Delete,
            UnixCreateMode = segment.Length == 0 ? DurableFile.OwnerOnly : null,
        });
        file.Position = segment.Length; // overwrites the remains of a failed write
        file.Write(run);
        return file.Position;
    }

    /// <summary>Rewrites the segment as one run. An open reader keeps the previous file.</summary>
    /// <returns>the file's new length</returns>
    public long Compact(ArchiveSegment segment)
    {
        using var file = Open(segment);
        List<ArchiveBlock> blocks = [.. file.ReadIndex().Select(file.ReadBlock).OfType<ArchiveBlock>()];
        if (blocks.Sum(block => block.End - block.First) != segment.Extent)
            throw new IOException($"{PathOf(segment.Number)} is damaged");
        var run = ArchiveFile.EncodeRun([.. BlockCompaction.Join(blocks)], Keys);
        DurableFile.Replace(PathOf(segment.Number), run);
        return run.Length;
    }

    public void Delete(ArchiveSegment segment) => File.Delete(PathOf(segment.Number));

    /// <summary>May run concurrently with the writer.</summary>
    public void Flush(IEnumerable<long> segments)
    {
        foreach (var name in segments.Select(PathOf))
        {
            try
            {
                using var file = File.OpenHandle(name, share: FileShare.ReadWrite | FileShare.Delete);
                if (Posix.fsync(file) != 0)
                    throw new IOException($"cannot sync {name} to disk: {Errno.Message}");
            }
            catch (FileNotFoundException)
            {
                // It was displaced meanwhile.
            }
        }
        DurableFile.FlushDirectory(path);
    }

    public void SaveFloors(ArchiveIndex index) => DurableFile.Replace(
        FloorsFile, Keys.Seal(ArchiveCodec.Pack(new ArchiveInventory { Floors = ArchiveCopy.FloorsOf(index) })));

    private ImmutableDictionary<ArchiveGroup, DateTimeOffset> ReadFloors() =>
        File.Exists(FloorsFile) && Keys.Open(File.ReadAllBytes(FloorsFile)) is { } packed
            ? ArchiveCodec.Unpack<ArchiveInventory>(packed).Floors
                .ToImmutableDictionary(floor => floor.Group, floor => floor.Time)
            : ArchiveIndex.Empty.Floors;

    private ArchiveSegment? Recover(FileInfo info, long number, bool verifiesData, Action<string> damaged)
    {
        List<StoredBlock> blocks;
        using (var file = new ArchiveFile(info.FullName, Keys))
        {
            blocks = file.ReadIndex();
            if (verifiesData && blocks.Find(block => file.ReadBlock(block) is null) is { } torn)
                blocks.RemoveAll(block => block.RunOffset >= torn.RunOffset);
        }
        var (length, writtenAt) = (blocks is [.., var last] ? last.Offset + last.Length : 0, info.LastWriteTimeUtc);
        if (length < info.Length)
        {
            damaged(info.FullName);
            using var file = File.OpenHandle(info.FullName, access: FileAccess.Write);
            RandomAccess.SetLength(file, length);
        }
        if (length > 0)
            return new ArchiveSegment(number, blocks[0].Header.Source.Group) { Length = length, WrittenAt = writtenAt }
                .With(blocks.Select(block => block.Header));
        info.Delete();
        return null;
    }

    private string PathOf(long number) =>
        Path.Combine(path, string.Create(CultureInfo.InvariantCulture, $"{number:D12}{Suffix}"));
}
