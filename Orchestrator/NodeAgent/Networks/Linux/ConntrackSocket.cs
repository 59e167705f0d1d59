using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Reads, marks and deletes single conntrack entries over netlink, identified by their reply tuple.</summary>
/// <remarks>
/// <c>conntrack -D</c> lists the table and then deletes each match by its original tuple. A client that reuses its port
/// in between has a new entry with that tuple, so the program cuts a live connection to another server. The entry's id
/// is no safeguard, because it is a hash of that tuple and of a memory address that the kernel reuses. Only the reply
/// tuple contains the server. Kernel errors throw <see cref="NetworkException"/>.
/// </remarks>
/// <param name="netns">the path of the network namespace; empty for the current one</param>
internal sealed class ConntrackSocket(string netns) : IDisposable
{
    // From linux/netlink.h.
    private const int Netfilter = 12;
    private const ushort Request = 1;
    private const ushort Acknowledge = 4;
    private const ushort ErrorMessage = 2;
    private const ushort Nested = 0x8000;
    private const int HeaderLength = 16;
    private const int AttributeHeaderLength = 4;

    // From linux/netfilter/nfnetlink_conntrack.h.
    private const ushort UpdateMessage = 0x100;
    private const ushort GetMessage = 0x101;
    private const ushort DeleteMessage = 0x102;
    private const ushort ReplyTuple = 2;
    private const ushort TupleAddresses = 1;
    private const ushort TupleProtocol = 2;
    private const ushort Source4 = 1;
    private const ushort Destination4 = 2;
    private const ushort Source6 = 3;
    private const ushort Destination6 = 4;
    private const ushort ProtocolNumber = 1;
    private const ushort SourcePort = 2;
    private const ushort DestinationPort = 3;
    private const ushort ProtocolInfo = 4;
    private const ushort TcpInfo = 1;
    private const ushort TcpState = 1;
    private const ushort OriginalTcpFlags = 4;
    private const ushort Mark = 8;
    private const byte SynSent = 1;
    private const byte CloseInitiator = 4;

    /// <summary>The length of <c>nlmsghdr</c> and <c>nfgenmsg</c>, which precede the attributes.</summary>
    private const int HeadersLength = HeaderLength + 4;

    private const byte Family4 = 2;
    private const byte Family6 = 10;
    private const int NoSuchEntry = 2;

    private readonly FileStream _netlink = NamespaceThread.OpenNetlink(netns, Netfilter);
    private readonly byte[] _response = new byte[8192];

    /// <summary>Does nothing if the entry no longer exists.</summary>
    internal void Delete(Flow flow) => Send(DeleteMessage, Request | Acknowledge, flow);

    /// <returns>whether the entry exists and is in the TCP state <c>SYN_SENT</c></returns>
    internal bool IsUnanswered(Flow flow) => ReadTcp(flow, TcpState) is [SynSent];

    /// <returns>whether the entry exists and its first FIN came from the client</returns>
    internal bool HasClientClosedFirst(Flow flow) =>
        ReadTcp(flow, OriginalTcpFlags) is [var flags, ..] && (flags & CloseInitiator) != 0;

    /// <inheritdoc cref="Delete"/>
    internal void SetMark(Flow flow, uint mark) => Send(
        UpdateMessage, Request | Acknowledge, flow,
        Attribute(Mark, BitConverter.GetBytes(IPAddress.HostToNetworkOrder((int)mark))));

    public void Dispose() => _netlink.Dispose();

    private ReadOnlySpan<byte> ReadTcp(Flow flow, ushort attribute) =>
        Find(Find(Find(Send(GetMessage, Request, flow), ProtocolInfo), TcpInfo), attribute);

    /// <returns>the attributes of the response; empty for an acknowledgement or a missing entry</returns>
    private ReadOnlySpan<byte> Send(ushort type, ushort flags, Flow flow, byte[]? changes = null)
    {
        int length;
        try
        {
            // The kernel queues its response, or an error, before the write returns.
            _netlink.Write(Message(type, flags, flow, changes ?? []));
            length = _netlink.Read(_response);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Failed(e.Message);
        }
        if (BitConverter.ToUInt16(_response, sizeof(int)) != ErrorMessage)
            return _response.AsSpan(HeadersLength..length);
        var error = -BitConverter.ToInt32(_response, HeaderLength);
        return error is 0 or NoSuchEntry ? [] : throw Failed(Marshal.GetPInvokeErrorMessage(error));
    }

    private static NetworkException Failed(string reason) => new($"cannot access a conntrack entry: {reason}");

    private static byte[] Message(ushort type, ushort flags, Flow flow, byte[] changes)
    {
        var (server, client) = (flow.ReplySource, flow.ReplyDestination);
        var isIpv6 = server.AddressFamily == AddressFamily.InterNetworkV6;
        var tuple = Attribute(Nested | ReplyTuple,
        [
            .. Attribute(Nested | TupleAddresses,
            [
                .. Attribute(isIpv6 ? Source6 : Source4, server.Address.GetAddressBytes()),
                .. Attribute(isIpv6 ? Destination6 : Destination4, client.Address.GetAddressBytes()),
            ]),
            .. Attribute(Nested | TupleProtocol,
            [
                .. Attribute(ProtocolNumber, [(byte)flow.Protocol]),
                .. Attribute(SourcePort, [(byte)(server.Port >> 8), (byte)server.Port]),
                .. Attribute(DestinationPort, [(byte)(client.Port >> 8), (byte)client.Port]),
            ]),
        ]);
        return
        [
            .. BitConverter.GetBytes(HeadersLength + tuple.Length + changes.Length), .. BitConverter.GetBytes(type),
            .. BitConverter.GetBytes(flags), .. new byte[8], // sequence number and port id
            isIpv6 ? Family6 : Family4, 0, 0, 0, .. tuple, .. changes,
        ];
    }

    private static byte[] Attribute(ushort type, byte[] value) =>
    [
        .. BitConverter.GetBytes((ushort)(AttributeHeaderLength + value.Length)), .. BitConverter.GetBytes(type),
        .. value, .. new byte[Aligned(value.Length) - value.Length],
    ];

    /// <returns>the value of the attribute; empty if there is none</returns>
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> attributes, ushort type)
    {
        while (attributes.Length >= AttributeHeaderLength)
        {
            var length = BitConverter.ToUInt16(attributes);
            if ((BitConverter.ToUInt16(attributes[sizeof(ushort)..]) & ~Nested) == type)
                return attributes[AttributeHeaderLength..length];
            attributes = attributes[Aligned(length)..];
        }
        return [];
    }

    private static int Aligned(int length) => (length + 3) & ~3;
}
