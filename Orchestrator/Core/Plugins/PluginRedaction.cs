using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Plugins;

/// <summary>Redacts secret settings from a plugin's text, and truncates it to one short line that is suitable for logs
/// and error messages. Pure.</summary>
public sealed class PluginRedaction(PluginManifest manifest, PluginRecord record)
{
    /// <summary>Long secrets are matched in chunks, so that they are also redacted in truncated output.</summary>
    private const int ChunkLength = 128;

    /// <summary>A shorter chunk would match ordinary text.</summary>
    private const int MinChunkLength = 4;

    private readonly (string Text, bool IsShortLine)[] _secretChunks =
    [
        .. from setting in record.Settings
           where PluginSettings.IsSecret(manifest, record, setting.Key)
           from line in setting.Value.Split('\n', StringSplitOptions.TrimEntries)
           from chunk in line.Chunk(ChunkLength)
           where chunk.Length >= Math.Min(MinChunkLength, setting.Value.Trim().Length)
           orderby chunk.Length descending
           select (new string(chunk), ShortSecrets.IsShort(line)),
    ];

    /// <param name="isTruncated">the text may end within a secret, so its last chunk is dropped</param>
    public string Redact(string text, int maxLength, bool isTruncated = false)
    {
        foreach (var (chunk, isShortLine) in _secretChunks)
        {
            if (isShortLine && text.Contains(chunk, StringComparison.Ordinal))
                return ShortSecrets.Withheld;
            text = text.Replace(chunk, "***", StringComparison.Ordinal);
        }
        var length = Math.Clamp(text.Length - (isTruncated ? ChunkLength : 0), 0, maxLength);
        return SanitizedText.ReplaceControls(text, ' ', length).TrimEnd()
            + (length < text.Length ? "…" : "");
    }
}
