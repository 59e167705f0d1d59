using System.Globalization;
using System.Text.RegularExpressions;

namespace Orchestrator.Client.Syntax;

/// <summary>kubectl's label selectors: <c>app=web,tier!=db,env in (a,b),!canary</c>.</summary>
public static partial class SelectorSyntax
{
    /// <returns>whether labels meet all requirements; an empty selector matches everything</returns>
    /// <exception cref="FormatException">not a selector</exception>
    public static Func<IReadOnlyDictionary<string, string>, bool> Parse(string text)
    {
        var requirements = string.IsNullOrWhiteSpace(text) ? [] : Split(text).Select(Requirement).ToArray();
        return labels => requirements.All(isMet => isMet(labels));
    }

    private static IEnumerable<string> Split(string text)
    {
        var (start, isInSet) = (0, false);
        for (var at = 0; at < text.Length; at++)
            if (text[at] is '(' or ')')
                isInSet = text[at] == '(';
            else if (text[at] == ',' && !isInSet)
            {
                yield return text[start..at].Trim();
                start = at + 1;
            }
        yield return text[start..].Trim();
    }

    private static Func<IReadOnlyDictionary<string, string>, bool> Requirement(string text)
    {
        if (Existence().Match(text) is { Success: true } exists)
            return labels => labels.ContainsKey(exists.Groups["key"].Value) != exists.Groups["not"].Success;
        if ((Comparison().Match(text) is { Success: true } simple ? simple : Membership().Match(text))
            is not { Success: true } match)
            throw new FormatException($"\"{text}\" is not a label requirement: use KEY, !KEY, KEY=VALUE, KEY!=VALUE, "
                + "KEY in (A,B) or KEY notin (A,B)");
        var (key, operation) = (match.Groups["key"].Value, match.Groups["operation"].Value);
        var values = match.Groups["values"].Value.Split(',', StringSplitOptions.TrimEntries);
        if (operation is not ("<" or ">"))
            return labels => (labels.TryGetValue(key, out var value) && values.Contains(value))
                != (operation is "!=" or "notin");
        var limit = Number(values[0]) ?? throw new FormatException($"\"{text}\": {operation} needs an integer");
        return labels => Number(labels.GetValueOrDefault(key)) is { } number
            && (operation == "<" ? number < limit : number > limit);
    }

    private static long? Number(string? text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    [GeneratedRegex(@"^(?<not>!\s*)?(?<key>[\w./-]+)$")]
    private static partial Regex Existence();

    [GeneratedRegex(@"^(?<key>[\w./-]+)\s*(?<operation>==|!=|=|<|>)\s*(?<values>[^\s=!<>(),]*)$")]
    private static partial Regex Comparison();

    [GeneratedRegex(@"^(?<key>[\w./-]+)\s+(?<operation>in|notin)\s*\((?<values>[^=!<>()]*)\)$")]
    private static partial Regex Membership();
}
