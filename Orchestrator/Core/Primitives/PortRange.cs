using System.Globalization;

namespace Orchestrator.Core.Primitives;

/// <summary>A port or a range of ports: <c>8080</c>, <c>8080-8085</c>.</summary>
public readonly record struct PortRange(uint First, int Count)
{
    private const uint MaxPort = 65535;

    public uint Last => First + (uint)Count - 1;

    /// <exception cref="FormatException">the text is not a valid port or range</exception>
    public static PortRange Parse(string text, string example)
    {
        var dash = text.IndexOf('-', StringComparison.Ordinal);
        var first = ParsePort(dash < 0 ? text : text[..dash], example);
        var last = dash < 0 ? first : ParsePort(text[(dash + 1)..], example);
        return last >= first ? new PortRange(first, (int)(last - first) + 1)
            : throw new FormatException($"the range {text} is invalid: its start is greater than its end");
    }

    /// <inheritdoc cref="Parse"/>
    public static uint ParsePort(string text, string example) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= MaxPort
            ? port
            : throw new FormatException($"\"{text}\" is not a port from 1 to {MaxPort}: {example}");
}
