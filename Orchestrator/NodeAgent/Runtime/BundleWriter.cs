using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Writes entries of a <see cref="FileBundle"/> below a directory. It follows no link.</summary>
/// <remarks>Every method throws <see cref="IOException"/> if the kernel refuses.</remarks>
internal sealed class BundleWriter(string root, uint user, uint group)
{
    /// <summary>A crash may leave this entry in the root.</summary>
    public const string Unfinished = ".swarmnet-files.new";

    private readonly bool _setsOwner = LibC.geteuid() == 0;

    /// <summary>A file or link replaces an earlier one atomically.</summary>
    public void Write(BundleEntry entry)
    {
        using var parent = VolumeEntry.OpenSubpath(root, entry.Parent);
        if (entry.Kind == BundleKind.Folder)
        {
            using var folder = VolumeEntry.OpenSubpath(root, entry.Name);
            folder.Change(_setsOwner ? user : folder.User, _setsOwner ? group : folder.Group, entry.Mode);
        }
        else
        {
            var unfinished = Path.Join(root, Unfinished);
            File.Delete(unfinished);
            Create(unfinished, entry);
            if (_setsOwner)
                Check(LibC.lchown(unfinished, user, group), entry);
            Check(LibC.renameat(LibC.AT_FDCWD, unfinished, LibC.AT_FDCWD, PathIn(parent, entry)), entry);
        }
        DurableFile.FlushDirectory(parent.HandlePath);
    }

    /// <summary>A folder stays unless it is empty.</summary>
    public void Delete(BundleEntry entry)
    {
        using var parent = VolumeEntry.OpenSubpath(root, entry.Parent);
        if (entry.Kind == BundleKind.Folder)
            _ = LibC.unlinkat(LibC.AT_FDCWD, LibC.CString(PathIn(parent, entry)), LibC.AT_REMOVEDIR);
        else
            File.Delete(PathIn(parent, entry));
        DurableFile.FlushDirectory(parent.HandlePath);
    }

    private static void Create(string path, BundleEntry entry)
    {
        if (entry.Kind == BundleKind.Link)
        {
            Check(LibC.symlinkat([.. entry.Content, 0], LibC.AT_FDCWD, LibC.CString(path)), entry);
            return;
        }
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
        File.SetUnixFileMode(file, entry.Mode);
        RandomAccess.Write(file, entry.Content, 0);
        Check(LibC.fsync(file), entry);
    }

    private static string PathIn(VolumeEntry parent, BundleEntry entry) =>
        Path.Join(parent.HandlePath, Path.GetFileName(entry.Name));

    private static void Check(int result, BundleEntry entry)
    {
        if (result != 0)
            throw new IOException($"{entry.Name}: {Errno.Message}");
    }
}
