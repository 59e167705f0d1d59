using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

internal static class SlackMessage
{
    public const string ContentType = "application/json";

    /// <summary>The limit after escaping. Discord, which accepts this format too, refuses a longer text.</summary>
    private const int MaxText = 2000;

    /// <summary>Leaves room for the other attributes after one long error.</summary>
    private const int MaxLine = 1000;

    private const int MaxErrorCode = 64;

    public static WebhookMessage Of(ClusterEvent entry)
    {
        var body = new JsonObject
        {
            ["text"] = TextOf(entry),
            // Names and errors come from users: they must not format, mention or embed anything.
            ["mrkdwn"] = false,
            ["parse"] = "none",
            ["unfurl_links"] = false,
            ["unfurl_media"] = false,
        };
        return new WebhookMessage($"{entry.Cursor}", Encoding.UTF8.GetBytes(body.ToJsonString()));
    }

    /// <summary>Slack names the cause in the body, such as <c>channel_is_archived</c>.</summary>
    /// <returns>empty for any other body</returns>
    public static string ErrorCodeOf(string body) =>
        body.Length < MaxErrorCode && body.All(letter => letter is (>= 'a' and <= 'z') or '_') ? body : "";

    private static string TextOf(ClusterEvent entry)
    {
        var attributes = entry.Type == EventMapper.Daemon
            ? EventMapper.Gap(entry.At).Actor.Attributes
            : ErrorOutput.Hide(entry.Attributes);
        string[] lines =
        [
            $"{entry.Type} {entry.Action}: {entry.Attributes.GetValueOrDefault("name", entry.Subject)}",
            string.Create(CultureInfo.InvariantCulture, $"time: {entry.At.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'}"),
            .. attributes.Where(pair => pair.Key != "name").Select(pair => $"{pair.Key}: {pair.Value}"),
        ];
        var text = new StringBuilder();
        foreach (var line in lines)
        {
            if (text.Length > MaxText - 2) // no room for a line break and an ellipsis
                break;
            if (text.Length > 0)
                text.Append('\n');
            Append(text, line, Math.Min(text.Length + MaxLine, MaxText));
        }
        return text.ToString();
    }

    /// <summary>Never cuts within an escape sequence or a surrogate pair.</summary>
    private static void Append(StringBuilder text, string line, int limit)
    {
        var index = 0;
        foreach (var rune in line.EnumerateRunes())
        {
            var escaped = rune.Value switch
            {
                '&' => "&amp;",
                '<' => "&lt;",
                '>' => "&gt;",
                '@' when MayMention(line.AsSpan(index + 1)) => "@\u200B", // a zero-width space
                _ when Rune.IsControl(rune) || rune.Value is 0x2028 or 0x2029 => " ",
                _ => rune.ToString(),
            };
            if (text.Length + escaped.Length >= limit)
            {
                text.Append('…');
                return;
            }
            text.Append(escaped);
            index += rune.Utf16SequenceLength;
        }
    }

    /// <summary>Discord ignores <c>mrkdwn</c>, and finds <c>@everyone</c>, <c>@here</c>, <c>&lt;@USER&gt;</c> and
    /// <c>&lt;@&amp;ROLE&gt;</c> in any text. Any other <c>@</c> stays, so that an image's digest can be copied.
    /// </summary>
    private static bool MayMention(ReadOnlySpan<char> rest) => rest is [(>= '0' and <= '9') or '!' or '&', ..]
        || rest.StartsWith("everyone", StringComparison.OrdinalIgnoreCase)
        || rest.StartsWith("here", StringComparison.OrdinalIgnoreCase);
}
