using System.ComponentModel;
using System.Runtime.ExceptionServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;
using static Orchestrator.NodeAgent.Runtime.Processes.SystemCalls;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Starts a task's program in its own Linux namespaces. The shim is the process that supervises the task. Only
/// a temporary thread of it enters the namespaces, so the shim keeps the host's mounts and network, and the network
/// namespace ends with the task.</summary>
/// <remarks><see cref="SandboxKind"/> is the network mode. In Docker's terms, Attached is an overlay network, Isolated
/// is <c>none</c>, and Shared is <c>container:X</c>, where task X is the owner of the network.</remarks>
internal sealed class TaskNamespaces(SandboxPlan plan, TaskDirectory directory)
{
    private const int StackBytes = 256 << 10;
    private const int StandardOutput = 1;
    private const int StandardError = 2;
    private const string ResolverPath = "/etc/resolv.conf";
    private const string HostsPath = "/etc/hosts";

    /// <summary>nscd resolves names with the host's settings. With its socket hidden, libc queries DNS.</summary>
    private const string NscdDirectory = "/run/nscd";

    /// <summary>Hidden like nscd. <see cref="ResolverPath"/> often links to a file here, which systemd-resolved
    /// replaces when interfaces change. That would remove a mount on the file, but not on the directory.</summary>
    private const string ResolvedDirectory = "/run/systemd/resolve";

    private static readonly ImmutableArray<string> ResolvedFiles = ["resolv.conf", "stub-resolv.conf"];

    private bool HasMounts => !plan.Mounts.IsEmpty;

    private ImmutableArray<(string Source, string Target)> DnsFiles =>
        plan.ResolverFile.Length > 0
            ? [(plan.ResolverFile, ResolverPath), (directory.HostsFile, HostsPath)]
            : [(directory.HostsFile, HostsPath)];

    /// <summary>Mounts resolv.conf and hosts again for a running task. The mounts are lost when the host's files are
    /// replaced. The daemon calls this, not the shim.</summary>
    internal void RestoreFiles(int pid)
    {
        if (plan.Kind == SandboxKind.Shared)
            OwnerNamespaces()?.RestoreFiles(pid);
        if (plan.Kind is not (SandboxKind.Attached or SandboxKind.Isolated)) // no network namespace of its own
            return;
        var mounted = ProcFiles.TryRead($"/proc/{pid}/mountinfo").Split('\n').Select(line => line.Split(' '))
            .Where(fields => fields.Length > 3).Select(fields => fields[3]).ToList();
        if (mounted.Count == 0)
            return; // the process has exited
        var lost = DnsFiles.RemoveAll(file => mounted.Exists(root => IsMountOf(root, file.Source)));
        if (lost.IsEmpty)
            return;
        using var mounts = OpenTrustedMounts(pid);
        if (mounts is null)
            return;
        RunOnNewThread(() =>
        {
            Check(LibC.unshare(LibC.CLONE_FS), "unshare the daemon's working directory");
            Enter(mounts, LibC.CLONE_NEWNS);
            foreach (var (source, target) in lost)
                if (File.Exists(source) && File.Exists(target))
                    Mount(source, target, LibC.MS_BIND, $"mount {source} at {target}");
        });

        // mountinfo gives the path relative to the root of its file system, which may be mounted anywhere.
        static bool IsMountOf(string root, string source) => root.EndsWith(
            $"/{Path.GetFileName(Path.GetDirectoryName(source))}/{Path.GetFileName(source)}", StringComparison.Ordinal);
    }

    /// <summary>Calls <paramref name="spawn"/> inside the task's namespaces.</summary>
    /// <returns>null if it was not called: the daemon exited, or setup failed and wrote the reason to stderr</returns>
    /// <exception cref="Win32Exception">from <paramref name="spawn"/></exception>
    internal int? Run(Func<int> spawn)
    {
        if (plan.IsHost) // the host's network and no mounts, so no namespace is needed
            return spawn();
        int? pid = null;
        RunOnNewThread(() =>
        {
            if (!TryEnter())
                return;
            if (HasMounts)
                new TaskMounts(directory).Apply(plan.Mounts);
            pid = spawn();
        });
        return pid;
    }

    /// <summary>Uses a dedicated thread, because a thread that changed namespaces must not be reused.</summary>
    private static void RunOnNewThread(Action work)
    {
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                work();
            }
            catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }
        }, StackBytes);
        thread.Start();
        thread.Join();
        failure?.Throw();
    }

    private bool TryEnter()
    {
        try
        {
            if (plan.Kind == SandboxKind.Shared)
                return TryEnterOwnerNetwork();
            IsolateMounts();
            if (plan.Kind == SandboxKind.Host)
                return true;
            Check(LibC.unshare(LibC.CLONE_NEWNET), "create a network namespace");
            MountDnsFiles();
            TaskCgroup.TryWrite("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0"); // the namespace is private
            BringUpLoopback();
            return plan.Kind == SandboxKind.Isolated || AwaitConfirmation();
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            WriteLine(StandardError, e.Message);
            return false;
        }
    }

    private static void IsolateMounts()
    {
        Check(LibC.unshare(LibC.CLONE_NEWNS), "create a mount namespace");
        // Host mounts and unmounts propagate to the task, so it keeps none busy. Nothing propagates back.
        Mount("none", "/", LibC.MS_REC | LibC.MS_SLAVE, "isolate the task's mounts");
    }

    /// <summary>The namespaces of the task whose network this task shares; null if its spec is gone.</summary>
    private TaskNamespaces? OwnerNamespaces()
    {
        var ownerDirectory = TaskDirectory.SiblingOf(directory, plan.Owner);
        return ProcessPlan.Load(ownerDirectory.SpecFile) is { } owner
            ? new TaskNamespaces(owner.Sandbox, ownerDirectory)
            : null;
    }

    private void MountDnsFiles()
    {
        if (Directory.Exists(NscdDirectory))
            Hide(NscdDirectory);
        if (Directory.Exists(ResolvedDirectory))
        {
            Hide(ResolvedDirectory);
            foreach (var name in ResolvedFiles)
                File.WriteAllBytes(Path.Combine(ResolvedDirectory, name), []);
        }
        foreach (var (source, target) in DnsFiles)
            Mount(source, target, LibC.MS_BIND, $"mount {source} at {target}");
    }

    /// <summary>Sends the daemon this thread's ID, and waits until it confirms that the networks are attached. The task
    /// then starts even if the daemon dies. If it dies earlier, the shim exits and the next daemon retries.</summary>
    private static bool AwaitConfirmation()
    {
        WriteLine(StandardOutput, Path.GetFileName(new FileInfo("/proc/thread-self").LinkTarget) ?? "");
        var confirmation = new byte[1];
        nint count;
        do
            count = Posix.read(0, confirmation, confirmation.Length);
        while (count < 0 && Errno.Last == Errno.EINTR);
        return count == 1;
    }

    private bool TryEnterOwnerNetwork()
    {
        var ownerRun = RunRecord.Load(TaskDirectory.SiblingOf(directory, plan.Owner).RunFile);
        if (ownerRun is not { IsTaskAlive: true })
        {
            WriteLine(StandardError, "the task whose network this task shares has just ended");
            return false;
        }
        if (OwnerNamespaces() is { } owner && (HasMounts || owner.HasMounts))
        {
            // Only the network namespace is shared, so that each task sees only its own volumes.
            Enter($"/proc/{ownerRun.Pid}/ns/net", LibC.CLONE_NEWNET);
            IsolateMounts();
            owner.MountDnsFiles();
        }
        else
            EnterProcess(ownerRun.Pid);
        return true;
    }

    /// <summary>Enters a process's network namespace, and also its mount namespace if that is trusted.</summary>
    internal static void EnterProcess(int pid)
    {
        Check(LibC.unshare(LibC.CLONE_FS), "unshare the supervisor's working directory");
        Enter($"/proc/{pid}/ns/net", LibC.CLONE_NEWNET);
        using var mounts = OpenTrustedMounts(pid);
        if (mounts is not null)
            Enter(mounts, LibC.CLONE_NEWNS);
    }

    /// <summary>Opens a process's mount namespace if root can safely run programs in it. An unprivileged task can
    /// create its own user namespace, and mount its files over those programs. Callers must enter the returned handle,
    /// not the path, because the task can change namespaces after this check.</summary>
    /// <returns>null when the mount namespace belongs to another user namespace than ours</returns>
    internal static SafeFileHandle? OpenTrustedMounts(int pid)
    {
        var mounts = File.OpenHandle($"/proc/{pid}/ns/mnt");
        var isTrusted = false;
        try
        {
            var descriptor = LibC.ioctl((int)mounts.DangerousGetHandle(), LibC.NS_GET_USERNS, []);
            Check(descriptor, "find the owner of the task's mount namespace");
            using var owner = new SafeFileHandle(descriptor, ownsHandle: true);
            // A kernel without user namespaces has no link for ours.
            isTrusted = new FileInfo("/proc/self/ns/user").LinkTarget is not { } ours
                || new FileInfo($"/proc/self/fd/{descriptor}").LinkTarget == ours;
            return isTrusted ? mounts : null;
        }
        finally
        {
            if (!isTrusted)
                mounts.Dispose();
        }
    }

    internal static void Enter(string path, int kind)
    {
        using var ns = File.OpenHandle(path);
        Enter(ns, kind);
    }

    private static void Enter(SafeFileHandle ns, int kind) =>
        Check(LibC.setns(ns, kind), "enter the task's namespace");

    private static void BringUpLoopback()
    {
        var socket = LibC.socket(LibC.AF_INET, LibC.SOCK_DGRAM | LibC.O_CLOEXEC, 0);
        Check(socket, "open a socket");
        const byte InterfaceRequestBytes = 40, InterfaceNameBytes = 16, InterfaceUp = 1; // struct ifreq: name, flags
        var request = new byte[InterfaceRequestBytes];
        "lo"u8.CopyTo(request);
        request[InterfaceNameBytes] = InterfaceUp;
        var result = LibC.ioctl(socket, LibC.SIOCSIFFLAGS, request);
        _ = LibC.close(socket);
        Check(result, "bring up the interface lo");
    }

    private static void Hide(string path) => Check(
        LibC.mount("none", path, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV | LibC.MS_NOEXEC, "mode=755"),
        $"hide {path}");

    /// <summary>Avoids the Console class, which would use more memory than everything else here.</summary>
    private static void WriteLine(int fd, string line)
    {
        var bytes = Encoding.UTF8.GetBytes(line + "\n");
        _ = Posix.write(fd, bytes, bytes.Length);
    }
}
