using System.Net;
using System.Text.RegularExpressions;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Scheduling;

/// <summary>Turns a value of an expression into a predicate. It matches exactly, by glob (<c>*</c>), by
/// <c>/regular expression/</c>, or by IP network.</summary>
public static class ValuePattern
{
    /// <summary>Per value. Matching is linear, but a tight timeout could change a placement on a busy host.</summary>
    private static readonly TimeSpan RegexTimeout = TimeSpan.FromSeconds(1);

    public static bool IsLiteral(string text) => !IsRegex(text) && !text.Contains('*');

    /// <exception cref="ExpressionException">the regular expression is invalid or not linear-time</exception>
    public static Predicate<string> Parse(Expression expression, ExpressionValue pattern, bool ignoresCase)
    {
        if (IsRegex(pattern.Text))
        {
            var regex = Compile(expression, pattern, ignoresCase);
            return value => MatchesRegex(value, regex);
        }
        var comparison = ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        if (IsLiteral(pattern.Text))
            return value => value.Equals(pattern.Text, comparison);
        var parts = pattern.Text.Split('*');
        return value => MatchesGlob(value, parts, comparison);
    }

    /// <summary>An address, or a network as in <c>10.0.0.0/8</c>; null when the text is neither.</summary>
    public static Predicate<string>? ParseNetwork(string text)
    {
        if (AddressOf(text) is { } expected)
            return value => expected.Equals(AddressOf(value));
        if (IPNetwork.TryParse(text, out var network))
            return value => AddressOf(value) is { } address && network.Contains(address);
        return null;
    }

    public static bool IsRegex(string text) => text is ['/', .., '/'];

    private static IPAddress? AddressOf(string text) =>
        IPAddress.TryParse(text, out var address) ? ClientAddress.Unmap(address) : null;

    private static Regex Compile(Expression expression, ExpressionValue value, bool ignoresCase)
    {
        var options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant
            | (ignoresCase ? RegexOptions.IgnoreCase : RegexOptions.None);
        try
        {
            return new Regex(value.Text[1..^1], options, RegexTimeout);
        }
        catch (RegexParseException e)
        {
            throw new ExpressionException(expression.Text, value.Position + 1 + e.Offset, e.Message);
        }
        catch (NotSupportedException)
        {
            throw new ExpressionException(expression.Text, value.Position,
                "the regular expression must be small and cannot use lookarounds, backreferences or atomic groups");
        }
    }

    /// <summary>Anchored at both ends; each part matches at its first occurrence.</summary>
    /// <param name="parts">two or more, between the stars</param>
    private static bool MatchesGlob(string value, string[] parts, StringComparison comparison)
    {
        var end = value.Length - parts[^1].Length;
        if (end < parts[0].Length)
            return false;
        if (!value.StartsWith(parts[0], comparison) || !value.EndsWith(parts[^1], comparison))
            return false;
        var offset = parts[0].Length;
        foreach (var part in parts.AsSpan(1..^1))
        {
            var found = value.AsSpan(offset..end).IndexOf(part, comparison);
            if (found < 0)
                return false;
            offset += found + part.Length;
        }
        return true;
    }

    private static bool MatchesRegex(string value, Regex regex)
    {
        try
        {
            return regex.IsMatch(value);
        }
        catch (RegexMatchTimeoutException)
        {
            return false;
        }
    }
}
