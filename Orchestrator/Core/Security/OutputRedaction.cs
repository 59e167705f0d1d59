using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>Redacts a task's secrets from its output. Every status, problem or event that quotes output must use this.
/// A secret that the program has encoded is not recognized. Pure.</summary>
public static partial class OutputRedaction
{
    /// <summary>If the output was not truncated, a shorter suffix of a secret at its start is a coincidence.</summary>
    private const int MinSuffixLength = 4;

    /// <summary>Programs shorten and split secrets. Shorter excerpts are mostly ordinary words.</summary>
    private const int MinExcerptLength = ShortSecrets.SafeLength;

    /// <param name="output">a few hundred characters, since each secret is searched for each position</param>
    /// <param name="mayBeTruncated">the output may start in the middle of a secret</param>
    /// <returns><see cref="ShortSecrets.Withheld"/> if a secret is short, or a short part of one would be hidden
    /// </returns>
    public static string Redact(string output, IEnumerable<string> secrets, bool mayBeTruncated)
    {
        output = output.TrimStart('\uFFFD'); // left by truncation within a UTF-8 sequence
        var (isRedacted, hasShortPart) = (new bool[output.Length], new bool[output.Length]);
        foreach (var secret in secrets.Concat(Token().Matches(output).Select(match => match.Value)).Distinct())
        {
            // Whether or not it occurs: withholding only a match would show that a familiar message contains it.
            if (output.Length > 0 && ShortSecrets.IsShort(secret.Trim()))
                return ShortSecrets.Withheld;
            for (var at = 0; at + MinExcerptLength <= output.Length; at++)
                if (secret.AsSpan().Contains(output.AsSpan(at, MinExcerptLength), StringComparison.Ordinal))
                    Array.Fill(isRedacted, true, at, MinExcerptLength);
            foreach (var part in PartsOf(secret))
                Mark(part, ShortSecrets.IsShort(part) ? hasShortPart : isRedacted);
        }
        if (hasShortPart.Where((isShort, at) => isShort && !isRedacted[at]).Any())
            return ShortSecrets.Withheld;
        var result = new StringBuilder();
        for (var at = 0; at < output.Length; at++)
            if (!isRedacted[at])
                result.Append(output[at]);
            else if (at == 0 || !isRedacted[at - 1])
                result.Append(HiddenValues.Placeholder);
        return result.ToString();

        void Mark(string part, bool[] marks)
        {
            for (var at = -1; (at = output.IndexOf(part, at + 1, StringComparison.Ordinal)) >= 0;)
                Array.Fill(marks, true, at, part.Length);
            var longest = Math.Min(output.Length, MinExcerptLength); // a longer suffix is an excerpt
            for (var length = mayBeTruncated ? 1 : MinSuffixLength; length <= longest; length++)
                if (part.AsSpan().EndsWith(output.AsSpan(0, length), StringComparison.Ordinal))
                    Array.Fill(marks, true, 0, length);
        }
    }

    private static IEnumerable<string> PartsOf(string secret) => secret.ReplaceLineEndings("\n")
        .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        .Where(line => line.AsSpan().ContainsAnyExcept("{}[],")) // the structure of JSON is no secret
        .Concat(Value().Matches(secret).Select(match => match.Groups[1].Value));

    /// <summary>The password of a URL, or a value in a file of variables, JSON or YAML.</summary>
    [GeneratedRegex("""[=:][ \t]*["']?(?!//)(?=(?<1>[^\s"'@,;&]{6,12}))""")]
    private static partial Regex Value();

    /// <summary>A service account token is renewed and never stored, so it is recognized by its form.</summary>
    [GeneratedRegex(TaskToken.Prefix + @"[\w.-]+")]
    private static partial Regex Token();
}
