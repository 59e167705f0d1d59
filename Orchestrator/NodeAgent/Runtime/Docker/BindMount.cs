using System.ComponentModel;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Replaces a bind mount inside a running container. Needs root.</summary>
internal static class BindMount
{
    // open_tree(2) and move_mount(2). System calls from 424 on have the same number on all architectures.
    private const int OpenTree = 428, MoveMount = 429;
    private const int CloneTree = 1; // OPEN_TREE_CLONE
    private const int FromDescriptor = 4; // MOVE_MOUNT_F_EMPTY_PATH

    private static readonly byte[] NoPath = [0];

    /// <exception cref="Win32Exception">a system call failed</exception>
    /// <exception cref="IOException">the process is gone, or does not belong to the container</exception>
    public static void Replace(int pid, string containerId, string source, string target, bool isReadOnly)
    {
        using var mountNamespace = File.OpenHandle($"/proc/{pid}/ns/mnt");
        if (!File.ReadAllText($"/proc/{pid}/cgroup").Contains(containerId, StringComparison.Ordinal))
            throw new IOException($"process {pid} does not belong to the container");
        using var tree = Clone(source, isReadOnly);
        var (descriptor, path) = (tree.DangerousGetHandle(), LibC.CString(target));
        var error = 0;
        // The thread stays in the container's namespace, so it is never used again.
        var thread = new Thread(() =>
        {
            // Resolve the P/Invoke now: after setns, the loader would search the container's files for libraries.
            _ = LibC.umount2("", LibC.MNT_DETACH);
            if (LibC.unshare(LibC.CLONE_FS) != 0 || LibC.setns(mountNamespace, LibC.CLONE_NEWNS) != 0)
            {
                error = Errno.Last;
                return;
            }
            // Unmount first: nothing can be mounted on a deleted file. After an interrupted attempt, this just fails.
            _ = LibC.umount2(target, LibC.MNT_DETACH);
            if (LibC.syscall(MoveMount, descriptor, NoPath, LibC.AT_FDCWD, path, FromDescriptor) != 0)
                error = Errno.Last;
        });
        thread.Start();
        thread.Join();
        if (error != 0)
            throw new Win32Exception(error);
    }

    /// <summary>A detached bind mount of <paramref name="source"/>.</summary>
    private static SafeFileHandle Clone(string source, bool isReadOnly)
    {
        nint tree = -1;
        var error = 0;
        var thread = new Thread(() =>
        {
            var path = LibC.CString(source);
            if (!isReadOnly || MountReadOnly(source))
                tree = LibC.syscall(OpenTree, LibC.AT_FDCWD, path, CloneTree | LibC.O_CLOEXEC, null, 0);
            error = Errno.Last;
        });
        thread.Start();
        thread.Join();
        return tree >= 0 ? new SafeFileHandle(tree, ownsHandle: true) : throw new Win32Exception(error);
    }

    /// <summary>Moves the thread to a new mount namespace, in which the path is read-only. A cloned mount inherits that
    /// flag, whereas setting it on the clone would need Linux 5.12.</summary>
    private static bool MountReadOnly(string path) =>
        LibC.unshare(LibC.CLONE_NEWNS) == 0
        && LibC.mount("", "/", null, LibC.MS_REC | LibC.MS_PRIVATE, null) == 0
        && LibC.mount(path, path, null, LibC.MS_BIND, null) == 0
        && LibC.mount("", path, null, LibC.MS_REMOUNT | LibC.MS_BIND | LibC.MS_RDONLY, null) == 0;
}
