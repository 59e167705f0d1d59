using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Parses addresses. Errors never quote the input, which may come from a store or a wrong file.</summary>
internal static partial class AddressList
{
    public const int MaxAddresses = 1024;

    private const int MaxEntryLength = 300;

    /// <summary>Expands each range, such as <c>10.0.0.[1:9]</c> or <c>m[01:12].example.com</c>.</summary>
    /// <returns><c>host:port</c></returns>
    /// <exception cref="FormatException">an invalid address, or too many</exception>
    public static ImmutableArray<string> Expand(string pattern, int defaultPort)
    {
        if (pattern.Length > MaxEntryLength)
            throw new FormatException($"an address has at most {MaxEntryLength} characters");
        string[] texts = [""];
        var end = 0;
        foreach (Match range in RangePattern().Matches(pattern))
        {
            var (from, to) = (range.Groups[1].Value, range.Groups[2].Value);
            var first = int.Parse(from, CultureInfo.InvariantCulture);
            var count = int.Parse(to, CultureInfo.InvariantCulture) - first + 1;
            if (count < 1)
                throw new FormatException("a range must be ascending, such as [1:9]");
            if ((long)count * texts.Length > MaxAddresses)
                throw TooMany();
            var before = pattern[end..range.Index];
            texts =
            [
                .. texts.SelectMany(text => Enumerable.Range(first, count).Select(number =>
                    text + before + number.ToString(CultureInfo.InvariantCulture).PadLeft(from.Length, '0'))),
            ];
            end = range.Index + range.Length;
        }
        return
        [
            .. texts.Select(text => Normalize(text + pattern[end..], defaultPort) ?? throw new FormatException(
                "expected HOST or HOST:PORT, with an IP address or a DNS name, and a port from 1 to 65535")),
        ];
    }

    /// <returns><c>host:port</c>; null if the text is not one address</returns>
    public static string? Normalize(string text, int defaultPort)
    {
        if (text.Length > MaxEntryLength)
            return null;
        var (host, port) = (text, defaultPort);
        var colon = text.LastIndexOf(':');
        if (colon > 0 && (text[colon - 1] == ']' || text.IndexOf(':', StringComparison.Ordinal) == colon))
        {
            host = text[..colon];
            if (!int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port))
                return null;
        }
        if (port is < 1 or > IPEndPoint.MaxPort)
            return null;
        if (Ipv6Pattern().IsMatch(host) || host.All(c => char.IsAsciiDigit(c) || c == '.'))
            return ParseAddress(host) is { } address ? new IPEndPoint(address, port).ToString() : null;
        // IPAddress also parses forms such as 0x7f.1, which must not pass as names.
        return IsName(host) && !IPAddress.TryParse(host, out _)
            ? string.Create(CultureInfo.InvariantCulture, $"{host.ToLowerInvariant()}:{port}")
            : null;
    }

    /// <param name="address">a result of <see cref="Normalize"/></param>
    public static (string Host, int Port) Split(string address)
    {
        var colon = address.LastIndexOf(':');
        return (address[..colon].Trim('[', ']'), int.Parse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture));
    }

    public static bool IsName(string text) => text.TrimEnd('.').Length <= 253 && NamePattern().IsMatch(text);

    public static FormatException TooMany() => new($"a list has at most {MaxAddresses} addresses");

    /// <summary>Rejects short and octal forms: 10.1 and 10.0.0.010 do not mean what their author expects.</summary>
    private static IPAddress? ParseAddress(string host) =>
        IPAddress.TryParse(host, out var address)
        && (address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString() == host)
        && !address.IsWildcard()
            ? address
            : null;

    [GeneratedRegex(@"\[([0-9]{1,9}):([0-9]{1,9})\]")]
    private static partial Regex RangePattern();

    [GeneratedRegex(@"^(\[[0-9a-fA-F.]*:[0-9a-fA-F:.]*\]|[0-9a-fA-F.]*:[0-9a-fA-F:.]*)\z")]
    private static partial Regex Ipv6Pattern();

    [GeneratedRegex(@"^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\.?\z")]
    private static partial Regex NamePattern();
}
