using System.ComponentModel;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Replaces a bind mount inside a running container. Needs root and Linux 5.12.</summary>
internal static class BindMount
{
    // System calls from 424 on have the same number on all architectures.
    private const int OpenTree = 428, MoveMount = 429, SetMountAttributes = 442;
    private const int CloneTree = 1, FromDescriptor = 4;

    private static readonly byte[] NoPath = [0];

    /// <summary><c>struct mount_attr</c> that sets <c>MOUNT_ATTR_RDONLY</c>.</summary>
    private static readonly byte[] ReadOnly = [1, .. new byte[31]];

    /// <exception cref="Win32Exception">the kernel refuses</exception>
    /// <exception cref="IOException">the process is gone, or does not belong to the container</exception>
    public static void Replace(int pid, string containerId, string source, string target, bool isReadOnly)
    {
        using var space = File.OpenHandle($"/proc/{pid}/ns/mnt");
        if (!File.ReadAllText($"/proc/{pid}/cgroup").Contains(containerId, StringComparison.Ordinal))
            throw new IOException($"process {pid} does not belong to the container");
        using var tree = new SafeFileHandle(Check(
            LibC.syscall(OpenTree, LibC.AT_FDCWD, LibC.CString(source), CloneTree | LibC.O_CLOEXEC, null, 0)), true);
        var (descriptor, path) = (tree.DangerousGetHandle(), LibC.CString(target));
        if (isReadOnly)
            Check(LibC.syscall(SetMountAttributes, descriptor, NoPath, LibC.AT_EMPTY_PATH, ReadOnly, ReadOnly.Length));
        var error = 0;
        // The thread stays in the container's namespace, so it is never used again.
        var thread = new Thread(() =>
        {
            // Binds the function now: from inside, the loader would search the container's files for libraries.
            _ = LibC.umount2("", LibC.MNT_DETACH);
            if (LibC.unshare(LibC.CLONE_FS) != 0 || LibC.setns(space, LibC.CLONE_NEWNS) != 0)
            {
                error = Errno.Last;
                return;
            }
            // Nothing can be mounted on a deleted file. This fails harmlessly if an earlier attempt was interrupted.
            _ = LibC.umount2(target, LibC.MNT_DETACH);
            if (LibC.syscall(MoveMount, descriptor, NoPath, LibC.AT_FDCWD, path, FromDescriptor) != 0)
                error = Errno.Last;
        });
        thread.Start();
        thread.Join();
        if (error != 0)
            throw new Win32Exception(error);
    }

    private static nint Check(nint result) => result >= 0 ? result : throw new Win32Exception();
}
