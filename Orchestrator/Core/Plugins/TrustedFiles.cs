using System.Runtime.Versioning;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Plugins;

/// <summary>Checks that only root and the daemon's user can change or replace files.</summary>
/// <remarks>A plugin runs as the daemon's user, so any other writer could become that user.</remarks>
[SupportedOSPlatform("linux")]
internal static class TrustedFiles
{
    private const int MaxLinks = 40;
    private const int MaxEntries = 50_000;
    private const UnixFileMode OthersWrite = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;

    /// <summary>Checks the folder, all files in it, the targets of its links, and the directories above them.</summary>
    /// <exception cref="IOException">names the first file that others can change</exception>
    public static void RequireTree(string folder)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var pending = new Stack<string>([Resolve(folder)]);
        while (pending.TryPop(out var path))
        {
            if (!seen.Add(path) || FileCalls.Stat(path, followsLink: false) is not { } stat)
                continue;
            if (seen.Count > MaxEntries)
                throw new IOException($"{folder} has more than {MaxEntries} files");
            Require(path, stat, allowsSticky: false);
            if (stat.Kind == PathKind.Link)
                pending.Push(Resolve(path));
            else if (stat.Kind == PathKind.Directory)
                foreach (var entry in Directory.EnumerateFileSystemEntries(path))
                    pending.Push(entry);
        }
    }

    /// <summary>Follows the links of an absolute path, and checks each path component.</summary>
    /// <exception cref="IOException">a component does not exist, or other users can change it</exception>
    public static string Resolve(string path)
    {
        var (current, links) = ("/", 0);
        var parts = new Stack<string>();
        Push(path);
        while (parts.TryPop(out var part))
        {
            var next = Path.GetFullPath(Path.Join(current, part));
            var stat = FileCalls.Stat(next, followsLink: false) ?? throw new IOException($"{next} does not exist");
            Require(next, stat, allowsSticky: true);
            if (stat.Kind != PathKind.Link)
                current = next;
            else if (++links > MaxLinks)
                throw new IOException($"{path} has too many levels of symbolic links");
            else
                Push(new FileInfo(next).LinkTarget ?? part);
        }
        return current;

        void Push(string target)
        {
            current = target[0] == '/' ? "/" : current;
            foreach (var name in Enumerable.Reverse(target.Split('/', StringSplitOptions.RemoveEmptyEntries)))
                parts.Push(name);
        }
    }

    /// <param name="allowsSticky">others can add entries to a sticky directory, but cannot replace ours</param>
    private static void Require(string path, FileStat stat, bool allowsSticky)
    {
        if (stat.User != 0 && stat.User != (int)LibC.geteuid())
            throw new IOException($"{path} belongs to user {(uint)stat.User}, not to root or the daemon's user: "
                + "change its owner with chown");
        var isSticky = stat.Kind == PathKind.Directory && stat.Mode.HasFlag(UnixFileMode.StickyBit);
        if (stat.Kind != PathKind.Link && (stat.Mode & OthersWrite) != 0 && !(isSticky && allowsSticky))
            throw new IOException($"{path} is writable by its group or by all users: run chmod go-w on it");
    }
}
