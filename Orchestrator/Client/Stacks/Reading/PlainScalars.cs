using System.Text.RegularExpressions;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Interprets scalars by their YAML 1.1 type.</summary>
internal static partial class PlainScalars
{
    /// <summary>Such as <c>3.10</c>, <c>0755</c>, <c>0x1f</c>, <c>1e3</c>, <c>1_000</c> and <c>True</c>.</summary>
    [GeneratedRegex(@"^(True|TRUE|False|FALSE|-?(\d*\.\d*0|\d+\.|\.\d+|0\d+|0x[\da-fA-F]+|0o[0-7]+|0b[01]+"
        + @"|[\d.]*\d[eE][-+]?\d+|\d+(_\d+)+)|\+\d[\d.]*|\d{4}-\d\d?-\d\d?([T ]\d\d:.*)?)$")]
    private static partial Regex Rewritten { get; }

    /// <summary>Whether an unquoted value changes when it is parsed by its YAML type and printed.</summary>
    public static bool IsRewritten(YamlText value) =>
        value is { IsQuoted: false, Text.Length: < 64 } && Rewritten.IsMatch(value.Text);

    public static bool? ParseBool(string text) => text.ToLowerInvariant() switch
    {
        "true" or "yes" or "on" => true,
        "false" or "no" or "off" => false,
        _ => null,
    };
}
