using System.Runtime.InteropServices;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Finds the network namespaces at the far ends of the router's veth pairs.</summary>
internal static class PeerNamespaces
{
    // From linux/rtnetlink.h and linux/net_namespace.h.
    private const ushort NewId = 88;
    private const ushort GetId = 90;
    private const ushort Request = 1;
    private const ushort PidAttribute = 2;
    private const ushort AttributeLength = 8;

    /// <returns>paths of the namespaces that have a process, by the <c>link-netnsid</c> that the router shows</returns>
    internal static Dictionary<int, string> Of(string router)
    {
        using var netlink = NamespaceThread.OpenNetlink(router);
        var paths = new Dictionary<int, string>();
        foreach (var process in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(process), out var pid))
                continue;
            var message = new Message(Message.Size, GetId, Request, AttributeLength, PidAttribute, pid);
            var bytes = MemoryMarshal.AsBytes(new Span<Message>(ref message));

            // The kernel queues its response, or an error, before the write returns.
            netlink.Write(bytes);
            if (netlink.Read(bytes) == Message.Size && message is { Type: NewId, Value: >= 0 })
                paths.TryAdd(message.Value, $"{process}/ns/net");
        }
        return paths;
    }

    /// <summary><c>nlmsghdr</c>, <c>rtgenmsg</c> and one attribute: the pid, or in the response the id.</summary>
    [StructLayout(LayoutKind.Explicit, Size = Size)]
    private readonly record struct Message(
        [field: FieldOffset(0)] int Length, [field: FieldOffset(4)] ushort Type, [field: FieldOffset(6)] ushort Flags,
        [field: FieldOffset(20)] ushort ValueLength, [field: FieldOffset(22)] ushort ValueType,
        [field: FieldOffset(24)] int Value)
    {
        internal const int Size = 28;
    }
}
