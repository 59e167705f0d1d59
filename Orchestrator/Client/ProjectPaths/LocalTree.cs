using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>A bind mount source on the client's host, read for upload as a size-limited archive (a bundle).</summary>
internal sealed class LocalTree
{
    private const UnixFileMode FolderMode = (UnixFileMode)0b111_101_101;

    private readonly Dictionary<string, BundleEntry> _entries = new(StringComparer.Ordinal);

    /// <summary>The entries whose modes come from the local file system.</summary>
    private readonly HashSet<string> _fromDisk = new(StringComparer.Ordinal);

    private long _bytes;

    /// <summary>The metadata of the path itself; null if it does not exist.</summary>
    public FileStat? Stat { get; private set; }

    /// <summary>Why the content cannot be uploaded; null if it can.</summary>
    public string? Problem { get; private set; }

    public bool IsFile => Stat?.Kind == PathKind.File;

    /// <summary>False if there are only folders. True if the content is too large or unreadable.</summary>
    public bool HasFiles { get; private set; }

    public bool IsEmpty => !HasFiles && _entries.Count <= 1;

    /// <summary>False if there are only folders and empty files.</summary>
    public bool HasContent => _bytes > 0;

    public bool HasOnlyText => Problem is null && _bytes > 0
        && _entries.Values.All(entry => entry.Kind != BundleKind.Link && !entry.Content.Contains((byte)0));

    /// <summary>Templates of other files, such as <c>site.conf.template</c>, relative to the path.</summary>
    public IEnumerable<string> Templates => _entries.Keys.Where(name => HasFile(name)
        && Path.GetExtension(name) is ".template" or ".tmpl" or ".tpl" or ".j2" or ".in"
        && Path.HasExtension(Path.GetFileNameWithoutExtension(name)));

    private static string TooLarge => $"it exceeds the limit of {TaskFileSpecDto.SecretBytes / 1024} KiB compressed, "
        + $"{FileBundle.MaxBytes >> 20} MiB uncompressed or {FileBundle.MaxEntries} entries";

    /// <summary>Such a file exists only to keep an empty folder in version control.</summary>
    public static bool IsPlaceholder(string name) => name is ".gitkeep" or ".gitignore" or ".keep";

    /// <param name="excluded">paths to skip, relative to <paramref name="path"/></param>
    public static LocalTree Read(CliContext host, string path, IReadOnlyCollection<string> excluded)
    {
        var tree = new LocalTree();
        try
        {
            tree.Stat = host.Stat(path, true);
            tree.Add(host, path, "", tree.Stat, excluded);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            tree.Problem = e.Message.TrimEnd('.');
        }
        tree.HasFiles = tree.Problem is not null || tree._entries.Values.Any(entry => entry.Kind != BundleKind.Folder);
        tree._entries.TryAdd("", new BundleEntry("", BundleKind.Folder, FolderMode, []));
        return tree;
    }

    public List<string> NamesOf(BundleKind kind) =>
        [.. _entries.Values.Where(entry => entry.Kind == kind).Select(entry => entry.Name)];

    public bool HasFile(string name) => _entries.GetValueOrDefault(name)?.Kind == BundleKind.Regular;

    /// <summary>Adds the mount point of a nested mount to the archive. Docker cannot create one in a read-only folder,
    /// and one that it creates in a volume would count as the volume's data.</summary>
    public void AddMountPoint(string name, bool isFile)
    {
        var entry = new BundleEntry(name, isFile ? BundleKind.Regular : BundleKind.Folder, FolderMode, []);
        if (!FileBundle.IsRelative(name) || _entries.ContainsKey(name))
            return;
        AddMountPoint(entry.Parent, isFile: false);
        if (_entries.GetValueOrDefault(entry.Parent)?.Kind == BundleKind.Folder)
            _entries[name] = isFile ? entry with { Mode = (UnixFileMode)0b110_100_100 } : entry;
    }

    /// <summary>Packs the files as if they were checked out with another umask. Non-default modes are kept.</summary>
    public byte[] PackWithUmask(UnixFileMode localUmask, UnixFileMode otherUmask) => FileBundle.Pack(
    [
        .. _entries.Values.Select(entry => _fromDisk.Contains(entry.Name) && entry.Mode == ModeWith(entry, localUmask)
            ? entry with { Mode = ModeWith(entry, otherUmask) }
            : entry),
    ]);

    /// <returns>null if there is a <see cref="Problem"/></returns>
    public byte[]? Pack()
    {
        if (Problem is not null)
            return null;
        var bundle = FileBundle.Pack(_entries.Values);
        if (bundle.Length < TaskFileSpecDto.SecretBytes && _entries.Count <= FileBundle.MaxEntries)
            return bundle;
        Problem = TooLarge;
        return null;
    }

    private static UnixFileMode ModeWith(BundleEntry entry, UnixFileMode umask) =>
        (entry.Mode.HasFlag(UnixFileMode.UserExecute) ? FileBundle.Permissions : UploadModes.ReadAndWrite) & ~umask;

    private void Add(CliContext host, string path, string name, FileStat? stat, IReadOnlyCollection<string> excluded)
    {
        if (stat is null || stat.Kind == PathKind.Special || excluded.Contains(name))
            return;
        if (_entries.Count == FileBundle.MaxEntries)
            throw new IOException(TooLarge);
        var mode = stat.Mode & FileBundle.Permissions;
        _entries[name] = stat.Kind switch
        {
            PathKind.Link => new(name, BundleKind.Link, mode, Encoding.UTF8.GetBytes(host.ReadLink(path) ?? "")),
            PathKind.File => new(name, BundleKind.Regular, mode, ReadContent(host, path)),
            _ => new(name, BundleKind.Folder, mode, []),
        };
        _bytes += _entries[name].Content.Length;
        if (stat.Kind != PathKind.Link)
            _fromDisk.Add(name);
        if (stat.Kind != PathKind.Directory)
            return;
        foreach (var child in host.ListFolder(path) ?? [])
        {
            if (IsPlaceholder(child) || child is ".git" or UploadNames.Record)
                continue;
            var childPath = Path.Join(path, child);
            Add(host, childPath, Path.Join(name, child), host.Stat(childPath, false), excluded);
        }
    }

    private byte[] ReadContent(CliContext host, string path)
    {
        using var file = host.OpenFile(path);
        if (_bytes + file.Length > FileBundle.MaxBytes)
            throw new IOException(TooLarge);
        var content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }
}
