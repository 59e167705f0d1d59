using Orchestrator.Core.Model;

namespace Orchestrator.Core.Plugins;

/// <summary>Prepares a plugin's text for logs and errors: one short line without secret settings. Pure.</summary>
public sealed class PluginRedaction(PluginManifest manifest, PluginRecord record)
{
    /// <summary>Long secrets are matched in pieces, so that one is also found in a line that was cut.</summary>
    private const int PieceLength = 128;

    /// <summary>A shorter part of a secret would match ordinary text.</summary>
    private const int MinPieceLength = 4;

    private readonly string[] _pieces =
    [
        .. from setting in record.Settings
           where PluginSettings.IsSecret(manifest, record, setting.Key)
           from line in setting.Value.Split('\n', StringSplitOptions.TrimEntries)
           from piece in line.Chunk(PieceLength)
           where piece.Length >= Math.Min(MinPieceLength, setting.Value.Trim().Length)
           orderby piece.Length descending
           select new string(piece),
    ];

    /// <param name="isTruncated">the text may end within a secret</param>
    public string Redact(string text, int maxLength, bool isTruncated = false)
    {
        foreach (var piece in _pieces)
            text = text.Replace(piece, "***", StringComparison.Ordinal);
        var length = Math.Clamp(text.Length - (isTruncated ? PieceLength : 0), 0, maxLength);
        return string.Concat(text.Take(length).Select(c => char.IsControl(c) ? ' ' : c)).TrimEnd()
            + (length < text.Length ? "…" : "");
    }
}
