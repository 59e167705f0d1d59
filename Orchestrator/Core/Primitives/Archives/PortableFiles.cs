using System.Formats.Tar;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>Reads files with <see cref="FileCalls"/> on Linux, and with .NET's own methods on macOS.</summary>
public static class PortableFiles
{
    /// <returns>null when there is no such file</returns>
    public static FileStat? Stat(string path, bool followsLink) =>
        OperatingSystem.IsLinux() ? FileCalls.Stat(path, followsLink) : ManagedStat(path, followsLink);

    public static SafeFileHandle OpenFile(string path, bool followsLink)
    {
        if (OperatingSystem.IsLinux())
            return FileCalls.OpenFile(path, followsLink) ?? throw FileCalls.Failure("read", path);
        return File.OpenHandle(path, share: FileShare.ReadWrite);
    }

    /// <summary>.NET reports neither owners nor inodes, so every file belongs to root and has one name.</summary>
    public static FileStat? ManagedStat(string path, bool followsLink)
    {
        var file = new FileInfo(path);
        if (followsLink && file.LinkTarget is not null)
            file = new FileInfo(file.ResolveLinkTarget(returnFinalTarget: true)!.FullName);
        // Unlike Exists, this throws if access is denied.
        if ((int)file.Attributes == -1)
            return null;
        var modified = DateTimeOffset.FromUnixTimeSeconds(
            Math.Clamp(new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeSeconds(), 0, uint.MaxValue));
        var kind = KindOf(file);
        return new(kind, kind == PathKind.Link ? FileBundle.Permissions : file.UnixFileMode, 0, 0, modified);
    }

    private static PathKind KindOf(FileInfo file)
    {
        if (file.LinkTarget is not null)
            return PathKind.Link;
        if (file.Attributes.HasFlag(FileAttributes.Directory))
            return PathKind.Directory;
        return file.Length > 0 || IsRegular(file.FullName) ? PathKind.File : PathKind.Special;
    }

    /// <summary>In .NET, only the tar writer distinguishes an empty file from a FIFO, which blocks on open.</summary>
    private static bool IsRegular(string path)
    {
        using var archive = new MemoryStream();
        try
        {
            using var writer = new TarWriter(archive, leaveOpen: true);
            writer.WriteEntry(path, "file");
        }
        catch (IOException)
        {
            return false; // a socket
        }
        archive.Position = 0;
        using var reader = new TarReader(archive);
        return reader.GetNextEntry()?.EntryType == TarEntryType.RegularFile;
    }
}
