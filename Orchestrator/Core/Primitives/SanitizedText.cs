using System.Text.RegularExpressions;

namespace Orchestrator.Core.Primitives;

/// <summary>Sanitizes a task's output for quoting, so that it cannot control a terminal or start a new line.</summary>
public static partial class SanitizedText
{
    public static string Of(string text) => Controls().Replace(text.ReplaceLineEndings(" ").Replace('\t', ' '), "");

    /// <summary>CSI and OSC sequences, control characters, and format characters such as bidi overrides.</summary>
    [GeneratedRegex(@"\e\[[0-?]*[ -/]*[@-~]|\e\][^\a\e]*(?:\a|\e\\)|[\p{Cc}\p{Cf}]")]
    private static partial Regex Controls();
}
