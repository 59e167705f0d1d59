using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>An HTTP/1.1 request from the engine.</summary>
internal sealed record PluginRequest(string Path, ReadOnlyMemory<byte> Body)
{
    /// <summary>The size limit of a whole request. Real ones have a few hundred bytes.</summary>
    internal const int MaxBytes = 1 << 20;

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <returns>null if the request is incomplete</returns>
    /// <exception cref="FormatException">the request is malformed</exception>
    internal static PluginRequest? Parse(ReadOnlySpan<byte> receivedSoFar)
    {
        if (receivedSoFar.Length > MaxBytes)
            throw new FormatException("the request is too long");
        var end = receivedSoFar.IndexOf("\r\n\r\n"u8);
        if (end < 0)
            return null;
        var lines = Encoding.Latin1.GetString(receivedSoFar[..end]).Split("\r\n");
        if (lines[0].Split(' ') is not [_, ['/', ..] path, ['H', 'T', 'T', 'P', ..]])
            throw new FormatException("the first line is not a valid HTTP request line");
        var rest = receivedSoFar[(end + 4)..];
        var encoding = Header("Transfer-Encoding");
        if (encoding is not null && !encoding.Equals("chunked", StringComparison.OrdinalIgnoreCase))
            throw new FormatException($"the transfer encoding {encoding} is unknown");
        var body = encoding is null ? ReadFixedBody(rest, Header("Content-Length") ?? "0") : ReadChunkedBody(rest);
        return body is null ? null : new PluginRequest(path, body);

        string? Header(string name) => lines.Skip(1)
            .Select(line => line.Split(':', 2))
            .Where(parts => parts.Length == 2 && parts[0].Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(parts => parts[1].Trim())
            .FirstOrDefault();
    }

    private static byte[]? ReadFixedBody(ReadOnlySpan<byte> rest, string length)
    {
        if (!int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var count) || count > MaxBytes)
            throw new FormatException($"the content length {length} is not valid");
        return rest.Length < count ? null : rest[..count].ToArray();
    }

    private static byte[]? ReadChunkedBody(ReadOnlySpan<byte> rest)
    {
        var body = new List<byte>();
        while (TakeLine(ref rest) is { } size)
        {
            if (!Utf8Parser.TryParse(size, out int count, out var used, 'x') || count < 0 || count > MaxBytes
                || (used < size.Length && size[used] is not ((byte)';' or (byte)' ')))
                throw new FormatException("the length of a chunk is not valid");
            if (count == 0)
                return HasCompleteTrailer(rest) ? [.. body] : null;
            if (rest.Length < count + LineEnd.Length)
                return null;
            if (!rest[count..].StartsWith(LineEnd))
                throw new FormatException("a chunk is longer than its declared length");
            body.AddRange(rest[..count]);
            rest = rest[(count + LineEnd.Length)..];
        }
        return null;
    }

    private static bool HasCompleteTrailer(ReadOnlySpan<byte> rest)
    {
        while (TakeLine(ref rest) is { } line)
            if (line.Length == 0)
                return true;
        return false;
    }

    private static byte[]? TakeLine(ref ReadOnlySpan<byte> rest)
    {
        var end = rest.IndexOf(LineEnd);
        if (end < 0)
            return null;
        var line = rest[..end].ToArray();
        rest = rest[(end + LineEnd.Length)..];
        return line;
    }
}
