using System.Formats.Tar;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>Extracts an untrusted tar stream. Paths are opened one component at a time from the target directory,
/// without following links, so neither an entry nor a concurrent process can redirect a write.</summary>
/// <param name="keepsOwners">also keeps the setuid and setgid bits, which are unsafe under another owner</param>
/// <param name="warn">receives a line for each skipped entry</param>
[SupportedOSPlatform("linux")]
public sealed class ArchiveUnpacker(bool keepsOwners, Action<string> warn)
{
    private const UnixFileMode DefaultMode = DurableFile.OwnerOnlyDirectory | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    /// <summary>Whole pages: a write that ends inside a page makes the file system prepare that page twice.</summary>
    private readonly byte[] _buffer = new byte[256 * 1024];
    private readonly string _temporary = $".swarmnet-{Path.GetRandomFileName()}";
    private readonly List<(string[] Path, TarEntry Entry)> _directories = [];
    private Target _target = new("", [], []);

    /// <summary>The destination's file type and path. A link to a file or to a missing path is resolved.</summary>
    public static (string Path, PathKind Kind) Resolve(string destination)
    {
        var path = destination.TrimEnd('/') is { Length: > 0 } trimmed ? trimmed : "/";
        var kind = FileCalls.Stat(path, followsLink: true)?.Kind ?? PathKind.Missing;
        var isLink = kind is PathKind.File or PathKind.Missing && path == destination
            && FileCalls.Stat(path, followsLink: false)?.Kind == PathKind.Link;
        return (isLink ? File.ResolveLinkTarget(path, returnFinalTarget: true)!.FullName : destination, kind);
    }

    public void ExtractInto(Stream archive, string directory) => Extract(archive, _ => new Target(directory, [], []));

    /// <summary>Extracts the archive of one source path, as <c>docker cp</c> does. An entry outside that path is
    /// rejected, so the archive cannot change the destination's other files.</summary>
    /// <param name="source">the result of <see cref="CopyPlan.NameOf"/></param>
    public void ExtractCopy(Stream archive, string source, string destination) => Extract(archive, first =>
    {
        var isContents = source == CopyPlan.Contents; // as in "docker cp dir/."
        var isDirectory = isContents || first.EntryType == TarEntryType.Directory;
        var plan = CopyPlan.For(source, isDirectory, destination, PrepareDestination(destination, isDirectory));
        string[] sourceName = isContents ? [] : [.. Split(first.Name).Take(1)];
        return new Target(plan.Directory, sourceName, CopyName: plan.Name == CopyPlan.Contents ? [] : [plan.Name]);
    });

    /// <summary>The destination's file type. A link there is not followed: an earlier download may have planted it.
    /// With a trailing slash, the kernel still follows it.</summary>
    private static PathKind PrepareDestination(string destination, bool isDirectory)
    {
        var found = FileCalls.Stat(destination, followsLink: false)?.Kind ?? Resolve(destination).Kind;
        if (found == PathKind.Link && Path.GetDirectoryName(Path.GetFullPath(destination)) == "/dev")
            return PathKind.Special; // root must not replace /dev/stdout
        if (found != PathKind.Link || !isDirectory)
            return found;
        File.Delete(destination); // only a directory needs this: other entries replace the link by a rename
        return PathKind.Missing;
    }

    /// <summary>A leading slash is dropped, as tar does.</summary>
    private static string[] Split(string name)
    {
        string[] parts = [.. name.Split('/').Where(part => part is not ("" or "."))];
        return parts.Contains("..") || name.Contains('\0', StringComparison.Ordinal)
            ? throw EntryError(name, "leads outside the destination")
            : parts;
    }

    private static TaskAccessException EntryError(string name, string reason) =>
        new(TaskFailure.Failed, $"the archive's entry {name} {reason}");

    private static TarEntry? Next(TarReader reader)
    {
        try
        {
            TarEntry? entry;
            do
                entry = reader.GetNextEntry();
            while (entry?.EntryType == TarEntryType.GlobalExtendedAttributes);
            return entry;
        }
        catch (EndOfStreamException)
        {
            throw new TaskAccessException(TaskFailure.Failed, "the archive is truncated");
        }
        catch (Exception e) when (e is InvalidDataException or FormatException or OverflowException
            or ArgumentException or InvalidOperationException or NotSupportedException or OutOfMemoryException)
        {
            throw new TaskAccessException(TaskFailure.Failed, $"the data is not a valid tar archive: {e.Message}");
        }
    }

    /// <param name="targetFor">receives the first entry</param>
    private void Extract(Stream archive, Func<TarEntry, Target> targetFor)
    {
        using var reader = new TarReader(archive, leaveOpen: true);
        if (Next(reader) is { } first)
        {
            _target = targetFor(first);
            using var root = FileCalls.OpenRoot(_target.Directory);
            for (var entry = first; entry is not null; entry = Next(reader))
                Create(root, entry);
            // Directory attributes are set last, deepest first: a mode may forbid writes, and writes change the mtime.
            foreach (var (path, entry) in _directories.OrderByDescending(directory => directory.Path.Length))
            {
                using var directory = OpenDirectory(root, path, createMode: null);
                SetOwner(directory, ".", entry, path);
                SetModeAndTime(directory, entry);
            }
        }
        // The reader stops at the first empty header. Only padding may follow.
        int count;
        while ((count = archive.Read(_buffer)) > 0)
            if (_buffer.AsSpan(0, count).ContainsAnyExcept((byte)0))
                throw new TaskAccessException(TaskFailure.Failed, "the archive has data after its end marker");
    }

    private void Create(SafeFileHandle root, TarEntry entry)
    {
        var path = _target.PathOf(entry.Name);
        var isDirectory = entry.EntryType == TarEntryType.Directory;
        if (path.Length == 0)
        {
            if (isDirectory)
                return; // the destination keeps its own mode and owner
            throw EntryError(entry.Name, "would replace the destination directory");
        }
        using var parent = OpenDirectory(root, path[..^1], DefaultMode);
        if (isDirectory)
        {
            OpenChild(parent, path, DurableFile.OwnerOnlyDirectory).Dispose();
            _directories.Add((path, entry));
            return;
        }
        // Renaming a temporary file replaces a link instead of following it, and a failure keeps the previous file.
        try
        {
            switch (entry.EntryType)
            {
                case TarEntryType.RegularFile or TarEntryType.V7RegularFile or TarEntryType.ContiguousFile:
                    WriteFile(parent, entry, path);
                    break;
                case TarEntryType.SymbolicLink:
                    Check(FileCalls.CreateSymbolicLink(parent, _temporary, entry.LinkName), "create", path);
                    SetOwner(parent, _temporary, entry, path);
                    break;
                case TarEntryType.HardLink when _target.PathOf(entry.LinkName) is [.. var folder, var original]:
                    using (var source = OpenDirectory(root, folder, createMode: null))
                        Check(FileCalls.CreateHardLink(parent, _temporary, source, original), "link", path);
                    break;
                case TarEntryType.BlockDevice or TarEntryType.CharacterDevice or TarEntryType.Fifo:
                    warn($"skipped {entry.Name}: it is not a regular file\n");
                    return;
                default:
                    throw EntryError(entry.Name, $"is invalid or has the unsupported type {entry.EntryType}");
            }
            Check(FileCalls.Rename(parent, _temporary, path[^1]), "replace", path);
        }
        finally
        {
            FileCalls.Delete(parent, _temporary);
        }
    }

    private void WriteFile(SafeFileHandle parent, TarEntry entry, string[] path)
    {
        // Sparse files of this format would be extracted with their map as content.
        if (entry is PaxTarEntry pax
            && pax.ExtendedAttributes.Keys.Any(key => key.StartsWith("GNU.sparse.", StringComparison.Ordinal)))
            throw EntryError(entry.Name, "is a sparse file: create the archive without --sparse");
        using var file = FileCalls.CreateFile(parent, _temporary) ?? throw FileCalls.Failure("create", FullPath(path));
        for (long written = 0; written < entry.Length;)
        {
            var count = entry.DataStream?.ReadAtLeast(_buffer, _buffer.Length, throwOnEndOfStream: false) ?? 0;
            if (count == 0)
                throw EntryError(entry.Name, $"is truncated after {written} of {entry.Length} bytes");
            RandomAccess.Write(file, _buffer.AsSpan(0, count), written);
            written += count;
        }
        // Tries to keep the owner of the replaced file. This fails for another user's file unless run by root.
        if (!keepsOwners && FileCalls.Stat(parent, path[^1]) is { Kind: PathKind.File } replaced)
            FileCalls.ChangeOwner(parent, _temporary, replaced.User, replaced.Group);
        SetOwner(parent, _temporary, entry, path);
        SetModeAndTime(file, entry);
    }

    /// <param name="createMode">the mode for missing directories; null if they must exist</param>
    private SafeFileHandle OpenDirectory(SafeFileHandle root, string[] path, UnixFileMode? createMode)
    {
        var directory = new SafeFileHandle(root.DangerousGetHandle(), ownsHandle: false);
        for (var depth = 1; depth <= path.Length; depth++)
        {
            using var parent = directory;
            directory = OpenChild(parent, path.AsSpan(0, depth), createMode);
        }
        return directory;
    }

    private SafeFileHandle OpenChild(SafeFileHandle parent, ReadOnlySpan<string> path, UnixFileMode? createMode)
    {
        if (FileCalls.OpenDirectory(parent, path[^1]) is { } existing)
            return existing;
        if (Errno.Last == Errno.ENOENT && createMode is { } mode
            && !FileCalls.CreateDirectory(parent, path[^1], mode)
            && Errno.Last != Errno.EEXIST)
            throw FileCalls.Failure("create", FullPath(path));
        return FileCalls.OpenDirectory(parent, path[^1])
            ?? throw FileCalls.Failure("open (without following symbolic links) the directory", FullPath(path));
    }

    private void SetOwner(SafeFileHandle parent, string name, TarEntry entry, string[] path)
    {
        if (keepsOwners)
            Check(FileCalls.ChangeOwner(parent, name, entry.Uid, entry.Gid), "change the owner of", path);
    }

    private void SetModeAndTime(SafeFileHandle file, TarEntry entry)
    {
        var unsafeBits = keepsOwners ? UnixFileMode.None : UnixFileMode.SetUser | UnixFileMode.SetGroup;
        try
        {
            File.SetUnixFileMode(file, entry.Mode & ~unsafeBits & (UnixFileMode)0xfff);
            File.SetLastWriteTimeUtc(file, entry.ModificationTime.UtcDateTime);
        }
        catch (UnauthorizedAccessException)
        {
            // An existing directory of another user, or a file system without modes.
            warn($"cannot set the mode and time of {entry.Name}: permission denied\n");
        }
    }

    private void Check(bool hasSucceeded, string action, string[] path)
    {
        if (!hasSucceeded)
            throw FileCalls.Failure(action, FullPath(path));
    }

    private string FullPath(ReadOnlySpan<string> path) => Path.Join(_target.Directory, string.Join('/', path));

    /// <summary>Where the entries go. <c>cp app /srv/web</c> has the directory <c>/srv</c>, the source name <c>app</c>
    /// and the copy name <c>web</c>. Each name is one path component, or none for a directory's contents.</summary>
    private sealed record Target(string Directory, string[] SourceName, string[] CopyName)
    {
        /// <summary>The entry's path below the directory, with the copy's name in place of the source's.</summary>
        public string[] PathOf(string entryName)
        {
            var parts = Split(entryName);
            return parts.AsSpan().StartsWith(SourceName)
                ? [.. CopyName, .. parts.AsSpan(SourceName.Length)]
                : throw EntryError(string.Join('/', parts), "is not part of the requested path");
        }
    }
}
