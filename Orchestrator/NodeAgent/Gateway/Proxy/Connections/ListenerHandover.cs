using System.Net.Sockets;
using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>Steers new connections to the next proxy process, which shares the port by SO_REUSEPORT.</summary>
/// <remarks>Before Linux 5.14 (no tcp_migrate_req), closing a listener resets its unaccepted connections.</remarks>
internal static class ListenerHandover
{
    private const int AttachReusePortFilter = 51;
    private const byte ReturnConstant = 6;

    /// <summary>How long TCP handshakes that began on the old listeners get to complete.</summary>
    private static readonly TimeSpan HandshakeTime = TimeSpan.FromSeconds(1);

    /// <summary>Call it before closing the listeners, while they still accept connections.</summary>
    public static async Task PrepareAsync(IEnumerable<Socket> listeners, TimeProvider time)
    {
        if (File.Exists("/proc/sys/net/ipv4/tcp_migrate_req"))
            return;
        try
        {
            foreach (var listener in listeners)
                PreferSuccessor(listener);
        }
        catch (SocketException)
        {
            return; // the error is ignored, because the caller must still drain its open connections
        }
        await Task.Delay(HandshakeTime, time);
    }

    /// <summary>Sends new connections to the port's second listener, whenever it has one.</summary>
    public static void PreferSuccessor(Socket listener)
    {
        // A struct sock_fprog with one instruction of classic BPF, which returns the listener's index.
        var instruction = GCHandle.Alloc(new byte[] { ReturnConstant, 0, 0, 0, 1, 0, 0, 0 }, GCHandleType.Pinned);
        try
        {
            ReadOnlySpan<nint> program = [1, instruction.AddrOfPinnedObject()];
            listener.SetRawSocketOption(LibC.SOL_SOCKET, AttachReusePortFilter, MemoryMarshal.AsBytes(program));
        }
        finally
        {
            instruction.Free();
        }
    }
}
