using System.Text;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Extracts a bundle (an archive of a client's uploaded files) into a directory, without following links. The
/// Try methods are for use while tasks run: they take <c>fcntl</c> file leases to skip open files.</summary>
/// <remarks>Every method throws <see cref="IOException"/> if a system call fails.</remarks>
internal sealed class BundleWriter(string root, uint user, uint group)
{
    /// <summary>The name of the staging file, which a crash may leave in the root.</summary>
    public const string StagingName = ".swarmnet-files.new";

    private readonly bool _setsOwner = LibC.geteuid() == 0;
    private readonly string _staged = Path.Join(root, StagingName);

    /// <summary>A file or link replaces an earlier one atomically.</summary>
    public void Write(BundleEntry entry)
    {
        using var parent = VolumeEntry.OpenSubpath(root, entry.Parent);
        if (entry.Kind == BundleKind.Folder)
        {
            using var folder = VolumeEntry.OpenSubpath(root, entry.Name);
            folder.SetOwnerAndMode(_setsOwner ? user : folder.User, _setsOwner ? group : folder.Group, entry.Mode);
        }
        else
        {
            Stage(entry);
            Check(Rename(_staged, PathIn(parent, entry)), entry);
        }
        DurableFile.FlushDirectory(parent.HandlePath);
    }

    /// <summary>Writes a file or link, unless a running task has created, changed or opened that entry.</summary>
    /// <param name="old">null if the entry is new</param>
    public bool TryReplace(BundleEntry? old, BundleEntry entry)
    {
        using var parent = VolumeEntry.OpenSubpath(root, entry.Parent);
        var path = PathIn(parent, entry);
        Stage(entry);
        var isReplaced = old is null ? TryMove(_staged, path, entry) : TryExchange(old, parent);
        File.Delete(_staged);
        DurableFile.FlushDirectory(parent.HandlePath);
        return isReplaced;
    }

    /// <summary>Overwrites in place (not atomically), because a single-file bind mount needs the same inode.</summary>
    public bool TryOverwrite(BundleEntry old, BundleEntry entry)
    {
        using var parent = VolumeEntry.OpenSubpath(root, entry.Parent);
        using var file = parent.Open(Path.GetFileName(entry.Name));
        using var lease = file is { IsFile: true } ? FileLease.TryTake(file, isExclusive: true) : null;
        if (lease is null || !HasContent(lease, old))
            return false;
        RandomAccess.Write(lease.Handle, entry.Content, 0);
        RandomAccess.SetLength(lease.Handle, entry.Content.Length);
        file!.ChangeMode(entry.Mode);
        Check(Posix.fsync(lease.Handle), entry);
        return true;
    }

    /// <summary>Deletes a file, a link or an empty folder. A folder that is not empty is kept.</summary>
    /// <returns>false if a running task has changed or opened the file</returns>
    public bool TryDelete(BundleEntry old)
    {
        using var parent = VolumeEntry.OpenSubpath(root, old.Parent);
        var path = PathIn(parent, old);
        if (old.Kind == BundleKind.Folder)
            _ = LibC.unlinkat(LibC.AT_FDCWD, LibC.CString(path), LibC.AT_REMOVEDIR);
        else if (!TryDeleteFile(old, path))
            return false;
        DurableFile.FlushDirectory(parent.HandlePath);
        return true;
    }

    /// <summary>The file or link still has this content, and no process has it open for writing.</summary>
    public bool IsUntouched(BundleEntry old)
    {
        using var parent = VolumeEntry.OpenSubpath(root, old.Parent);
        if (old.Kind == BundleKind.Link)
            return new FileInfo(PathIn(parent, old)).LinkTarget == Encoding.UTF8.GetString(old.Content);
        using var file = parent.Open(Path.GetFileName(old.Name));
        using var lease = file is { IsFile: true } ? FileLease.TryTake(file, isExclusive: false) : null;
        return lease is not null && HasContent(lease, old);
    }

    /// <summary>Moves the file to the staging path first, and moves it back if a task has just changed it.</summary>
    private bool TryDeleteFile(BundleEntry old, string path)
    {
        if (!IsUntouched(old))
            return false;
        Check(Rename(path, _staged), old);
        if (!IsStagedUntouched(old))
        {
            TryMove(_staged, path, old);
            return false;
        }
        File.Delete(_staged);
        return true;
    }

    /// <summary>Swaps the staged file with the old one, and swaps them back if a task has just changed it.</summary>
    private bool TryExchange(BundleEntry old, VolumeEntry parent)
    {
        var path = PathIn(parent, old);
        if (!IsUntouched(old))
            return false;
        if (Rename(_staged, path, LibC.RENAME_EXCHANGE) != 0)
        {
            Check(Rename(_staged, path), old); // some file systems support no flags
            return true;
        }
        if (IsStagedUntouched(old))
            return true;
        Check(Rename(_staged, path, LibC.RENAME_EXCHANGE), old);
        return false;
    }

    /// <summary>Checks the old file again after its move to the staging path, where tasks no longer open it.</summary>
    private bool IsStagedUntouched(BundleEntry old) => IsUntouched(old with { Name = StagingName });

    /// <returns>false if the target exists</returns>
    private static bool TryMove(string from, string to, BundleEntry entry)
    {
        if (Rename(from, to, LibC.RENAME_NOREPLACE) == 0)
            return true;
        if (Errno.Last == Errno.EEXIST)
            return false;
        Check(Rename(from, to), entry); // some file systems support no flags
        return true;
    }

    private static int Rename(string from, string to, uint flags = 0) =>
        LibC.renameat2(LibC.AT_FDCWD, from, LibC.AT_FDCWD, to, flags);

    private static bool HasContent(FileLease file, BundleEntry entry)
    {
        var content = new byte[entry.Content.Length + 1];
        return content.AsSpan(0, RandomAccess.Read(file.Handle, content, 0)).SequenceEqual(entry.Content);
    }

    private void Stage(BundleEntry entry)
    {
        File.Delete(_staged);
        Create(_staged, entry);
        if (_setsOwner)
            Check(LibC.lchown(_staged, user, group), entry);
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
        Check(Posix.fsync(file), entry);
    }

    private static string PathIn(VolumeEntry parent, BundleEntry entry) =>
        Path.Join(parent.HandlePath, Path.GetFileName(entry.Name));

    private static void Check(int result, BundleEntry entry)
    {
        if (result != 0)
            throw new IOException($"{entry.Name}: {Errno.Message}");
    }
}
