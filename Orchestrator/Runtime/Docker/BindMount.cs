using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Runtime.Docker;

/// <summary>Replaces a bind mount inside a running container. Needs root and Linux 5.12.</summary>
internal static partial class BindMount
{
    // System calls from 424 on have the same number on all architectures.
    private const int OpenTree = 428, MoveMount = 429, SetMountAttributes = 442;
    private const int CurrentDirectory = -100, CloneTree = 1, CloseOnExec = 0x80000, EmptyPath = 0x1000;
    private const int FromDescriptor = 4, Detach = 2, OwnFileSystem = 0x200, MountNamespace = 0x20000;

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
        using var tree = new SafeFileHandle(
            Check(Call(OpenTree, CurrentDirectory, Terminated(source), CloneTree | CloseOnExec, null, 0)), true);
        var (descriptor, path) = (tree.DangerousGetHandle(), Terminated(target));
        if (isReadOnly)
            Check(Call(SetMountAttributes, descriptor, NoPath, EmptyPath, ReadOnly, ReadOnly.Length));
        var error = 0;
        // The thread stays in the container's namespace, so it is never used again.
        var thread = new Thread(() =>
        {
            // Binds the function now: from inside, the loader would search the container's files for libraries.
            _ = Unmount(NoPath, Detach);
            if (Unshare(OwnFileSystem) != 0 || SetNamespace(space, MountNamespace) != 0)
            {
                error = Marshal.GetLastPInvokeError();
                return;
            }
            // Nothing can be mounted on a deleted file. This fails harmlessly if an earlier attempt was interrupted.
            _ = Unmount(path, Detach);
            if (Call(MoveMount, descriptor, NoPath, CurrentDirectory, path, FromDescriptor) != 0)
                error = Marshal.GetLastPInvokeError();
        });
        thread.Start();
        thread.Join();
        if (error != 0)
            throw new Win32Exception(error);
    }

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    private static nint Check(nint result) => result >= 0 ? result : throw new Win32Exception();

    /// <summary>The three calls have the same shape: a descriptor, a path, a number, a pointer and a number.</summary>
    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, nint descriptor, byte[] path, nint third, byte[]? fourth, nint fifth);

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    private static partial int Unshare(int flags);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static partial int SetNamespace(SafeFileHandle space, int kind);

    [LibraryImport("libc", EntryPoint = "umount2")]
    private static partial int Unmount(byte[] path, int flags);
}
