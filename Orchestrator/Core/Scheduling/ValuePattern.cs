using System.Net;
using System.Text.RegularExpressions;

namespace Orchestrator.Core.Scheduling;

/// <summary>Matches a value: exactly, by glob (<c>*</c>), by <c>/regular expression/</c>, or by IP network.</summary>
public abstract class ValuePattern
{
    /// <summary>Per value. Matching is linear, but a tight timeout could change a placement on a busy host.</summary>
    private static readonly TimeSpan RegexTimeout = TimeSpan.FromSeconds(1);

    public abstract bool Matches(string value);

    public static bool IsLiteral(string text) => !IsRegex(text) && !text.Contains('*');

    /// <exception cref="ExpressionException">the regular expression is invalid or not linear-time</exception>
    public static ValuePattern Parse(Expression expression, ExpressionValue value, bool ignoresCase)
    {
        var comparison = ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        if (IsRegex(value.Text))
            return new RegexPattern(Compile(expression, value, ignoresCase));
        return IsLiteral(value.Text)
            ? new Exact(value.Text, comparison)
            : new Glob(value.Text.Split('*'), comparison);
    }

    /// <summary>An address, or a network as in <c>10.0.0.0/8</c>; null when the text is neither.</summary>
    public static ValuePattern? ParseNetwork(string text)
    {
        if (IPAddress.TryParse(text, out var address))
            return new Address(Unmapped(address));
        return IPNetwork.TryParse(text, out var network) ? new Network(network) : null;
    }

    public static bool IsRegex(string text) => text is ['/', .., '/'];

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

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

    private sealed class Exact(string text, StringComparison comparison) : ValuePattern
    {
        public override bool Matches(string value) => value.Equals(text, comparison);
    }

    /// <summary>Anchored at both ends; each part matches at its first occurrence.</summary>
    /// <param name="parts">two or more, between the stars</param>
    private sealed class Glob(string[] parts, StringComparison comparison) : ValuePattern
    {
        public override bool Matches(string value)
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
    }

    private sealed class RegexPattern(Regex regex) : ValuePattern
    {
        public override bool Matches(string value)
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

    private sealed class Address(IPAddress expected) : ValuePattern
    {
        public override bool Matches(string value) =>
            IPAddress.TryParse(value, out var address) && Unmapped(address).Equals(expected);
    }

    private sealed class Network(IPNetwork network) : ValuePattern
    {
        public override bool Matches(string value) =>
            IPAddress.TryParse(value, out var address) && network.Contains(Unmapped(address));
    }
}
