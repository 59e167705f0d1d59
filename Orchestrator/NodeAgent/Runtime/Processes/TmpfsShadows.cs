using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;
using static Orchestrator.NodeAgent.Runtime.Processes.SystemCalls;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Lets a task have a mount point that the host lacks. A shadow is a tmpfs that covers a host directory in the
/// task's mount namespace, and has a bind mount of each of its entries. The task sees the same entries as before, but
/// new ones are created in the tmpfs and never reach the host.</summary>
internal sealed class TmpfsShadows : IDisposable
{
    private const int MaxEntries = 10_000;

    private readonly List<SafeFileHandle> _shadows = [];
    private readonly List<SafeFileHandle> _toMakeReadOnly = [];

    /// <param name="stage">an empty directory, where the tmpfs is filled before it is moved over the path</param>
    internal void Cover(string path, string stage)
    {
        var entries = Directory.EnumerateFileSystemEntries(path).Take(MaxEntries + 1).ToList();
        if (entries.Count > MaxEntries)
            throw new IOException($"{path} has more than {MaxEntries} entries: create the target on the host");
        var stat = FileCalls.Stat(path, followsLink: true)!;
        var options = $"mode={Convert.ToString((int)stat.Mode, 8)},uid={(uint)stat.User},gid={(uint)stat.Group}";
        Check(LibC.mount("none", stage, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV, options), "mount a tmpfs");
        // Otherwise, the recursive bind of the entry that contains the staging path would copy this tmpfs too.
        Mount("none", stage, LibC.MS_UNBINDABLE, "prepare a tmpfs");
        foreach (var entry in entries)
            BindEntry(entry, Path.Join(stage, Path.GetFileName(entry)));
        Mount("none", stage, LibC.MS_PRIVATE, "prepare a tmpfs");
        var shadow = FileCalls.OpenRoot(stage);
        _shadows.Add(shadow);
        Mount(stage, path, LibC.MS_MOVE, $"mount a tmpfs at {path}");
        if (path == "/") // absolute paths would still start at the covered root directory
            Check(LibC.chroot(PathOf(shadow)), "change the task's root directory");
        var staysWritable = path == "/run" || stat.Mode.HasFlag(UnixFileMode.OtherWrite);
        if (!staysWritable)
            _toMakeReadOnly.Add(shadow);
    }

    /// <summary>Call this once all mount points exist. A write then fails instead of being lost to the host.</summary>
    internal void MakeReadOnly()
    {
        foreach (var shadow in _toMakeReadOnly)
            RemountWithFlags(PathOf(shadow), LibC.MS_RDONLY);
    }

    public void Dispose() => _shadows.ForEach(shadow => shadow.Dispose());

    private static void BindEntry(string entry, string copy)
    {
        if (new FileInfo(entry).LinkTarget is { } link)
        {
            File.CreateSymbolicLink(copy, link);
            return;
        }
        CreateMountPoint(copy, isFile: !Directory.Exists(entry));
        var result = LibC.mount(entry, copy, null, LibC.MS_BIND | LibC.MS_REC, null);
        if (Errno.Last != Errno.ENOENT) // the entry may have been deleted since it was listed
            Check(result, $"mount {entry}");
    }
}
