using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Control.Networks;

/// <summary>A CIDR block: a subnet, or a part of one.</summary>
/// <param name="First">the network address as a number</param>
public readonly record struct AddressBlock(UInt128 First, int Prefix, bool IsIpv6)
{
    public string Family => IsIpv6 ? "IPv6" : "IPv4";

    public UInt128 Last => First | MaskOf(Length - Prefix);

    private int Length => IsIpv6 ? 128 : 32;

    /// <param name="text"><c>10.0.1.0/24</c></param>
    /// <param name="hasHostBits">true if host bits were set; they are cleared in the block</param>
    public static bool TryParse(string text, out AddressBlock block, out bool hasHostBits)
    {
        (block, hasHostBits) = (default, false);
        if (text.Split('/') is not [var start, var length]
            || !TryParseAddress(start, out var address, out var isIpv6)
            || !int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var prefix)
            || prefix > (isIpv6 ? 128 : 32))
            return false;
        block = Of(address, prefix, isIpv6);
        hasHostBits = block.First != address;
        return true;
    }

    /// <summary>For stored values, which are already validated.</summary>
    public static AddressBlock Parse(string text) => TryParse(text, out var block, out _)
        ? block
        : throw new FormatException($"'{text}' is not a valid subnet");

    public static AddressBlock Of(UInt128 address, int prefix, bool isIpv6) =>
        new(address & ~MaskOf((isIpv6 ? 128 : 32) - prefix), prefix, isIpv6);

    /// <summary>Rejects zones and nonstandard forms such as <c>10.1</c> and <c>010.0.0.1</c>.</summary>
    public static bool TryParseAddress(string text, out UInt128 address, out bool isIpv6)
    {
        (address, isIpv6) = (0, false);
        if (!IPAddress.TryParse(text, out var parsed) || text.Contains('%', StringComparison.Ordinal))
            return false;
        isIpv6 = parsed.AddressFamily == AddressFamily.InterNetworkV6;
        if (!isIpv6 && parsed.ToString() != text)
            return false;
        address = isIpv6
            ? BinaryPrimitives.ReadUInt128BigEndian(parsed.GetAddressBytes())
            : BinaryPrimitives.ReadUInt32BigEndian(parsed.GetAddressBytes());
        return true;
    }

    /// <summary>For stored values, which are already validated.</summary>
    public static UInt128 ParseAddress(string text) => TryParseAddress(text, out var address, out _)
        ? address
        : throw new FormatException($"'{text}' is not a valid address");

    public static string TextOf(UInt128 address, bool isIpv6)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, address);
        return new IPAddress(isIpv6 ? bytes : bytes[12..]).ToString();
    }

    public string TextOf(UInt128 address) => TextOf(address, IsIpv6);

    public bool Contains(UInt128 address) => address >= First && address <= Last;

    public bool Contains(AddressBlock other) => IsIpv6 == other.IsIpv6 && Contains(other.First) && Contains(other.Last);

    public bool Overlaps(AddressBlock other) =>
        IsIpv6 == other.IsIpv6 && First <= other.Last && other.First <= Last;

    public override string ToString() => $"{TextOf(First)}/{Prefix}";

    private static UInt128 MaskOf(int bits) => bits == 0 ? 0 : UInt128.MaxValue >> (128 - bits);
}
