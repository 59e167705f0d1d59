using System.Text.RegularExpressions;

namespace Orchestrator.Core.Primitives;

/// <summary>Sanitizes a task's output for quoting, so that it cannot control a terminal or start a new line.</summary>
public static partial class SanitizedText
{
    public static string Of(string text) => Controls().Replace(text.ReplaceLineEndings(" ").Replace('\t', ' '), "");

    /// <summary>Replaces each control character, as in a colour code, because the text is shown in terminals.</summary>
    public static string ReplaceControls(string text, char replacement, int maxLength = int.MaxValue) =>
        string.Concat(text.Take(maxLength).Select(c => char.IsControl(c) ? replacement : c));

    /// <summary>CSI and OSC sequences, control characters, and format characters such as bidi overrides.</summary>
    [GeneratedRegex(@"\e\[[0-?]*[ -/]*[@-~]|\e\][^\a\e]*(?:\a|\e\\)|[\p{Cc}\p{Cf}]")]
    private static partial Regex Controls();
}
