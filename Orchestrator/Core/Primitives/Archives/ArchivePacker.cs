using System.Formats.Tar;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Primitives.Archives;

public sealed class ArchivePacker
{
    private readonly string _path;
    private readonly bool _followsLink;
    private readonly FileStat _root;
    private readonly Dictionary<(ulong, ulong), string> _firstNames = [];

    /// <param name="followsLink">applies to the path itself, never to links below it</param>
    /// <exception cref="TaskAccessException">there is no such file, or it cannot be copied</exception>
    public ArchivePacker(string path, bool followsLink)
    {
        (_path, _followsLink) = (path, followsLink);
        _root = PortableFiles.Stat(path, followsLink)
            ?? throw new TaskAccessException(TaskFailure.NotFound, $"no such file or directory: {path}");
        if (_root.Kind == PathKind.Special)
            throw new TaskAccessException(TaskFailure.Failed, $"{path} is not a regular file or a directory");
    }

    public bool IsDirectory => _root.Kind == PathKind.Directory;

    /// <summary>If false, every entry belongs to root.</summary>
    public bool KeepsOwners { get; init; }

    /// <summary>Writes the end-of-archive marker only on success.</summary>
    /// <param name="rootName">the name of the first entry</param>
    public void Write(Stream archive, string rootName, Action<string> warn)
    {
        var writer = new TarWriter(archive, TarEntryFormat.Gnu, leaveOpen: true);
        var pending = new Stack<(string Path, string Name)>([(_path, rootName)]);
        for (var isRoot = true; pending.TryPop(out var next); isRoot = false)
        {
            var stat = isRoot ? _root : PortableFiles.Stat(next.Path, followsLink: false);
            if (stat is null && next.Name.Contains('\uFFFD', StringComparison.Ordinal))
                throw new IOException($"cannot read {next.Path}: its name is not valid UTF-8");
            if (stat is null or { Kind: PathKind.Special })
            {
                warn($"skipped {next.Path}: {(stat is null ? "it was deleted" : "it is not a regular file")}\n");
                continue;
            }
            WriteEntry(writer, next.Path, next.Name, stat, isRoot && _followsLink);
            if (stat.Kind != PathKind.Directory)
                continue;
            var children = Directory.EnumerateFileSystemEntries(next.Path).Select(path => Path.GetFileName(path));
            foreach (var child in children.OrderDescending(StringComparer.Ordinal))
                pending.Push((Path.Join(next.Path, child), $"{next.Name}/{child}"));
        }
        writer.Dispose();
    }

    private void WriteEntry(TarWriter writer, string path, string name, FileStat stat, bool followsLink)
    {
        var entry = stat switch
        {
            { Kind: PathKind.Directory } => new GnuTarEntry(TarEntryType.Directory, name + "/"),
            { Kind: PathKind.Link } => new GnuTarEntry(TarEntryType.SymbolicLink, name)
            {
                LinkName = new FileInfo(path).LinkTarget ?? throw new IOException($"{path} changed during the copy"),
            },
            { SharedInode: { } inode } when !_firstNames.TryAdd(inode, name) =>
                new GnuTarEntry(TarEntryType.HardLink, name) { LinkName = _firstNames[inode] },
            _ => new GnuTarEntry(TarEntryType.RegularFile, name),
        };
        (entry.Mode, entry.ModificationTime) = (stat.Mode, stat.Modified);
        if (KeepsOwners)
            (entry.Uid, entry.Gid) = (stat.User, stat.Group);
        using var content = entry.EntryType == TarEntryType.RegularFile ? new Content(path, followsLink) : null;
        if (content is not null)
            entry.DataStream = content;
        writer.WriteEntry(entry);
    }

    /// <summary>Exactly the bytes that the entry's header announces, even if the file grows meanwhile.</summary>
    private sealed class Content : ForwardStream
    {
        private readonly string _path;
        private readonly FileStream _file;

        public Content(string path, bool followsLink)
        {
            _path = path;
            _file = new FileStream(PortableFiles.OpenFile(path, followsLink), FileAccess.Read, 0);
            Length = _file.CanSeek ? _file.Length : 0;
        }

        /// <summary>The tar writer buffers a stream that cannot seek. It only uses the length and position.</summary>
        public override bool CanSeek => true;

        public override long Length { get; }

        public override long Position { get; set; }

        public override int Read(Span<byte> buffer)
        {
            var requested = (int)Math.Min(buffer.Length, Length - Position);
            var count = requested == 0 ? 0 : _file.Read(buffer[..requested]);
            Position += count;
            return count > 0 || requested == 0 ? count : throw new IOException($"{_path} shrank during the copy");
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                _file.Dispose();
            base.Dispose(disposing);
        }
    }
}
