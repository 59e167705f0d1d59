using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>Parses versions 1 and 2 of HAProxy's PROXY protocol. Pure.</summary>
internal static class ProxyProtocolHeader
{
    public const int MaxBytes = 4096;

    private const int MaxTextBytes = 107;
    private const int BinaryPrefixBytes = 16;

    private static ReadOnlySpan<byte> TextSignature => "PROXY "u8;

    private static ReadOnlySpan<byte> BinarySignature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <param name="length">0 unless there is a complete header; health checks often send none</param>
    /// <param name="source">null if the header names no TCP client</param>
    public static OperationStatus Parse(ReadOnlySpan<byte> input, out int length, out IPAddress? source)
    {
        (length, source) = (0, null);
        if (input.StartsWith(TextSignature))
            return ParseText(input, ref length, ref source);
        if (input.StartsWith(BinarySignature))
            return ParseBinary(input, ref length, ref source);
        var mayBeHeader = TextSignature.StartsWith(input) || BinarySignature.StartsWith(input);
        return mayBeHeader ? OperationStatus.NeedMoreData : OperationStatus.Done;
    }

    private static OperationStatus ParseText(ReadOnlySpan<byte> input, ref int length, ref IPAddress? source)
    {
        var end = input[..Math.Min(input.Length, MaxTextBytes)].IndexOf("\r\n"u8);
        if (end < 0)
            return input.Length < MaxTextBytes ? OperationStatus.NeedMoreData : OperationStatus.InvalidData;
        var fields = Encoding.Latin1.GetString(input[..end]).Split(' ');
        if (fields is [_, ("TCP4" or "TCP6") and var family, var from, _, _, _]
            && IPAddress.TryParse(from, out var address)
            && (address.AddressFamily == AddressFamily.InterNetwork) == (family == "TCP4"))
            source = address;
        else if (fields is not [_, "UNKNOWN", ..])
            return OperationStatus.InvalidData;
        length = end + 2;
        return OperationStatus.Done;
    }

    private static OperationStatus ParseBinary(ReadOnlySpan<byte> input, ref int length, ref IPAddress? source)
    {
        const byte Local = 0x20, Proxied = 0x21, Tcp4 = 0x11, Tcp6 = 0x21;
        if (input.Length < BinaryPrefixBytes)
            return OperationStatus.NeedMoreData;
        var (command, family) = (input[12], input[13]);
        var total = BinaryPrefixBytes + BinaryPrimitives.ReadUInt16BigEndian(input[14..]);
        var addressBytes = command == Local ? 0 : family switch { Tcp4 => 4, Tcp6 => 16, _ => 0 };

        // Two addresses, then two ports.
        if (command is not (Local or Proxied) || total > MaxBytes
            || (addressBytes > 0 && total < BinaryPrefixBytes + (2 * addressBytes) + 4))
            return OperationStatus.InvalidData;
        if (input.Length < total)
            return OperationStatus.NeedMoreData;
        (length, source) = (total, addressBytes > 0 ? new(input.Slice(BinaryPrefixBytes, addressBytes)) : null);
        return OperationStatus.Done;
    }
}
