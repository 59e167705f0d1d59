using System.Collections.Concurrent;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.CommandLine;

/// <summary>A browser's files as the only folder that a command sees.</summary>
/// <param name="files">content by full path</param>
public sealed class UploadedProject(IReadOnlyDictionary<string, byte[]> files)
{
    public const string Folder = "/project";

    private const UnixFileMode Executable = (UnixFileMode)0b111_101_101, Plain = (UnixFileMode)0b110_100_100;

    /// <summary>The names of each folder's entries.</summary>
    private readonly ILookup<string, string> _entries = files.Keys.SelectMany(WithParents).Distinct()
        .ToLookup(path => Path.GetDirectoryName(path)!, path => Path.GetFileName(path), StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, bool> _wanted = new(StringComparer.Ordinal);

    /// <summary>The relative paths at or below which more files would have changed what the command saw.</summary>
    public IReadOnlyList<string> Wanted =>
        [.. _wanted.Keys.Select(path => Path.GetRelativePath(Folder, path)).Order(StringComparer.Ordinal)];

    public CliContext ApplyTo(CliContext context) => context with
    {
        Folder = Folder, HasUploadedProject = true, ReadFile = Read,
        OpenFile = path => new MemoryStream(Read(path), writable: false),
        PathExists = path => Stat(path) is not null,
        Stat = (path, _) => Stat(path),
        ListFolder = path => IsFolder(Want(path)) ? [.. _entries[FullPath(path)]] : null,
        Variable = name => name == "PWD" ? Folder : context.Variable(name), // otherwise ${PWD}/etc is a node's /etc
    };

    public static string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, Folder));

    private static IEnumerable<string> WithParents(string path)
    {
        for (; path != "/"; path = Path.GetDirectoryName(path)!)
            yield return path;
    }

    /// <returns>the full path</returns>
    private string Want(string path)
    {
        _wanted[FullPath(path)] = true;
        return FullPath(path);
    }

    private bool IsFolder(string path) => path == Folder || _entries.Contains(path);

    private byte[] Read(string path) => files.GetValueOrDefault(FullPath(path)) ?? throw new FileNotFoundException(
        $"{Path.GetRelativePath(Folder, Want(path))} is missing: add it to the files");

    /// <summary>A browser does not reveal a file's mode, so scripts and programs are recognized by their content.
    /// </summary>
    private FileStat? Stat(string path)
    {
        if (files.TryGetValue(FullPath(path), out var content))
            return new(
                PathKind.File,
                content.AsSpan().StartsWith("#!"u8) || content.AsSpan().StartsWith("\u007fELF"u8) ? Executable : Plain,
                0, 0, DateTimeOffset.UnixEpoch);
        if (IsFolder(FullPath(path)))
            return new(PathKind.Directory, Executable, 0, 0, DateTimeOffset.UnixEpoch);
        Want(path);
        return null;
    }
}
