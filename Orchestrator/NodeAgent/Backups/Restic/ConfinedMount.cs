using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>
/// A mount namespace in which symlinks below one directory are not followed, and devices there cannot be opened. restic
/// traverses by path, so a task could otherwise redirect it to host files by replacing a directory with a symlink.
/// </summary>
internal sealed class ConfinedMount(string nsenter, SafeFileHandle mountNs) : IDisposable
{
    private const uint NoSymlinkFollow = 0x100;

    /// <summary>Older kernels ignore <see cref="NoSymlinkFollow"/> without an error.</summary>
    private static readonly Version MinKernel = new(5, 10);

    /// <returns>null without Linux 5.10, <c>nsenter</c> or the right to mount</returns>
    /// <param name="root">a directory above, if tasks can also change the components below that one</param>
    public static ConfinedMount? Create(string directory, string? root = null)
    {
        if (Environment.OSVersion.Version < MinKernel
            || ProgramPath.Find("nsenter", ProgramPath.Default, "/") is not { } program)
            return null;
        SafeFileHandle? handle = null;
        // Use a dedicated thread: unshare moves it into the namespace for good, along with any thread that it starts.
        var thread = new Thread(() => handle = Enter(directory, root ?? directory));
        thread.Start();
        thread.Join();
        return handle is null ? null : new ConfinedMount(program, handle);
    }

    /// <summary>A command prefix that enters the namespace and then changes to the working directory.</summary>
    /// <remarks>It uses a shell, because <c>nsenter --wd</c> would open the directory outside the namespace.</remarks>
    public string[] Prefix(string workingDirectory) =>
    [
        nsenter, $"--mount=/proc/{Environment.ProcessId}/fd/{mountNs.DangerousGetHandle()}", "--",
        "/bin/sh", "-c", """cd "$0" && exec "$@" """, workingDirectory,
    ];

    public void Dispose() => mountNs.Dispose();

    private static SafeFileHandle? Enter(string directory, string root)
    {
        const uint Restrictions = NoSymlinkFollow | LibC.MS_NODEV | LibC.MS_NOSUID | LibC.MS_NOEXEC;
        if (LibC.unshare(LibC.CLONE_NEWNS) != 0
            || LibC.mount("", "/", null, LibC.MS_REC | LibC.MS_SLAVE, null) != 0
            // Outermost first, so that each component is looked up in a mount that follows no link.
            || !PathNames.WithParents(directory).Skip(1).TakeWhile(parent => parent.Length >= root.Length).Reverse()
                .All(parent => Bind(parent, LibC.MS_REC, NoSymlinkFollow))
            || !Bind(directory, 0, Restrictions))
            return null;
        return FileErrors.OrElse<SafeFileHandle?>(() => File.OpenHandle("/proc/thread-self/ns/mnt"), fallback: null);
    }

    private static bool Bind(string path, uint flags, uint restrictions) =>
        LibC.mount(path, path, null, LibC.MS_BIND | flags, null) == 0
        && LibC.mount("", path, null, LibC.MS_REMOUNT | LibC.MS_BIND | restrictions, null) == 0;
}
