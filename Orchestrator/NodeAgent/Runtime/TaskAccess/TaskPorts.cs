using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.TaskAccess;

/// <summary>Connects clients to ports on the loopback interface of a task's network namespace.</summary>
internal static class TaskPorts
{
    /// <summary>Reached only when the listener's backlog is full or a firewall drops the packets.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <param name="pid">a process in the network namespace</param>
    public static async Task<int> ForwardAsync(
        int pid, int port, TaskChannel channel, TimeProvider time, CancellationToken ct)
    {
        using var socket = await ConnectAsync(pid, port, time, ct);
        await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
        await SocketRelay.RunAsync(socket, channel, ct);
        return 0;
    }

    private static async Task<Socket> ConnectAsync(int pid, int port, TimeProvider time, CancellationToken ct)
    {
        string? reason = null;
        foreach (var address in (IPAddress[])[IPAddress.Loopback, IPAddress.IPv6Loopback])
        {
            var descriptor = await DedicatedThread.RunIsolatedAsync(() => CreateSocket(pid, address.AddressFamily));
            if (descriptor < 0)
                continue; // the kernel lacks IPv6
            var socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true));
            try
            {
                await socket.ConnectAsync(address, port, ct).AsTask().WaitAsync(ConnectTimeout, time, ct);
                return socket;
            }
            catch (Exception e) when (e is SocketException or TimeoutException or OperationCanceledException)
            {
                socket.Dispose();
                ct.ThrowIfCancellationRequested();
                reason ??= e.Message;
            }
        }
        throw new TaskAccessException(
            TaskFailure.Failed, $"cannot connect to port {port} on the task's localhost: {reason ?? "no socket"}");
    }

    /// <summary>A socket stays in the namespace of the thread that created it.</summary>
    private static int CreateSocket(int pid, AddressFamily family)
    {
        var path = $"/proc/{pid}/ns/net";
        try
        {
            if (new FileInfo(path).LinkTarget != new FileInfo("/proc/thread-self/ns/net").LinkTarget)
                TaskNamespaces.Enter(path, LibC.CLONE_NEWNET);
        }
        catch (Exception e) when (e is Win32Exception or UnauthorizedAccessException)
        {
            throw new TaskAccessException(
                TaskFailure.Failed, $"port forwarding needs a root daemon on the task's node: {e.Message}");
        }
        var number = family == AddressFamily.InterNetwork ? LibC.AF_INET : LibC.AF_INET6;
        return LibC.socket(number, LibC.SOCK_STREAM | LibC.O_CLOEXEC, 0);
    }
}
