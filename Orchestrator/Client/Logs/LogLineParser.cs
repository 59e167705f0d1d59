using System.Text;

namespace Orchestrator.Client.Logs;

/// <param name="Time">RFC 3339; "" unless timestamps were requested</param>
internal sealed record ParsedLine(string Time, string NodeId, string ServiceId, string TaskId)
{
    /// <summary>Other attributes, as comma-separated <c>key=value</c> pairs.</summary>
    public string Details { get; init; } = "";

    /// <summary>Empty unless containers were selected.</summary>
    public string Container { get; init; } = "";

    /// <summary>Only for a task that has left the history, or whose node was removed.</summary>
    public ArchivedNames? Names { get; init; }

    /// <summary>Unmodified, including the line terminator.</summary>
    public ReadOnlyMemory<byte> Message { get; init; }
}

/// <param name="Slot">0 for a task without a slot</param>
internal sealed record ArchivedNames(string Service, string Slot, string Node);

/// <summary><c>[time ]key=value,key=value message</c>: keys and values are escaped as in a URL's query.</summary>
internal static class LogLineParser
{
    private const string Prefix = "com.docker.swarm.";

    public static ParsedLine Parse(ReadOnlyMemory<byte> text, bool withTime)
    {
        var time = withTime ? TakeWord(ref text) : "";
        var ids = new Dictionary<string, string>(StringComparer.Ordinal);
        var others = new List<string>();
        foreach (var pair in TakeWord(ref text).Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            var at = pair.IndexOf('=', StringComparison.Ordinal);
            var key = Unescape(at < 0 ? pair : pair[..at]);
            if (key.StartsWith(Prefix, StringComparison.Ordinal))
                ids[key[Prefix.Length..]] = at < 0 ? "" : Unescape(pair[(at + 1)..]);
            else
                others.Add(pair);
        }
        return new ParsedLine(
            time, ids.GetValueOrDefault("node.id", ""), ids.GetValueOrDefault("service.id", ""),
            ids.GetValueOrDefault("task.id", ""))
        {
            Details = string.Join(',', others),
            Container = ids.GetValueOrDefault("container.name", ""),
            Names = ids.TryGetValue("service.name", out var service)
                ? new(service, ids.GetValueOrDefault("task.slot", "0"), ids.GetValueOrDefault("node.name", ""))
                : null,
            Message = text,
        };
    }

    private static string TakeWord(ref ReadOnlyMemory<byte> text)
    {
        var blank = text.Span.IndexOf((byte)' ');
        var word = blank < 0 ? "" : Encoding.UTF8.GetString(text.Span[..blank]);
        text = text[(blank + 1)..];
        return word;
    }

    private static string Unescape(string text) => Uri.UnescapeDataString(text.Replace('+', ' '));
}
