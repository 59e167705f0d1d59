using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>Replaces values that differ between runs. Each form has its own placeholder, so a changed form is found.</summary>
internal static class Normalizer
{
    private const string Start = "(?<![A-Za-z0-9])";
    private const string End = "(?![A-Za-z0-9])";

    private static readonly (Regex Pattern, string Placeholder)[] Rules =
    [
        (new(@"(-----BEGIN [A-Z ]+-----)[^-]+"), "$1<pem>"),
        (new("SWMTKN-1-[a-z0-9-]+"), "<join-token>"),
        (new(@"SWMKEY-1-[A-Za-z0-9+/=_-]+"), "<unlock-key>"),
        (new(@"(?!0001)\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)"), "<time>"),
        (new(@"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)? \+0000 (UTC|utc)"), "<go-time>"),
        (new(@"\d{4}-\d\d-\d\d( \d\d:\d\d(:\d\d)?)?"), "<date>"),
        (new(@"([Ll]ess than a second|[Aa]bout an? (minute|hour)|\d+ (second|minute|hour|day|week|month|year)s?)\b"), "<duration>"),
        (new($"{Start}[0-9a-f]{{64}}{End}"), "<digest>"),
        (new($"{Start}[0-9a-f]{{16}}{End}"), "<copy-id>"),
        (new($"{Start}[0-9a-z]{{25}}{End}"), "<id>"),
        // Also matches words of this length: a shortened id need not contain a digit.
        (new($"{Start}[0-9a-z]{{12}}{End}"), "<short-id>"),
        (new(@"\b10\.\d+\.\d+\.\d+\b"), "<address>"),
    ];

    public static string Apply(string text) =>
        Rules.Aggregate(text, (current, rule) => rule.Pattern.Replace(current, rule.Placeholder));

    /// <summary>The name of a JSON field, which may be an id but never a shortened one.</summary>
    public static string ApplyToName(string name) => name.Length > 12 ? Apply(name) : name;
}
