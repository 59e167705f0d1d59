using System.Text;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>
/// Interpolates <c>$NAME</c>, <c>${NAME}</c>, <c>${NAME-default}</c>, <c>${NAME?error}</c> and <c>${NAME+other}</c>.
/// With <c>:</c> before the operator, an empty value counts as unset. <c>$$</c> is a literal dollar sign, and so is
/// a <c>$</c> that no name follows.
/// </summary>
internal sealed class VariableText(string text, Func<string, string?> valueOf, Action<string> onUnset, Action? onKept)
{
    private const int MaxDepth = 16;
    private const int MaxLength = 1_000_000;

    private int _position;
    private int _closingBraces = text.Count(letter => letter == '}'); // those not read yet

    /// <param name="onUnset">called with the name of each unset variable that expands to an empty string</param>
    /// <param name="onKept">if given, an unknown <c>$NAME</c> is kept and reported through this callback; for env
    /// files, where a dollar sign is often part of a password</param>
    /// <exception cref="FormatException">the text is invalid, or a required variable is not set</exception>
    public static string Expand(
        string text, Func<string, string?> valueOf, Action<string> onUnset, Action? onKept = null) =>
        text.Contains('$', StringComparison.Ordinal)
            ? new VariableText(text, valueOf, onUnset, onKept).Read(isUsed: true, depth: 0)
            : text;

    /// <param name="isUsed">false inside an operand that is discarded, where unset variables are not reported</param>
    /// <param name="depth">the number of enclosing braces; above 0, reading stops at the closing brace</param>
    private string Read(bool isUsed, int depth)
    {
        if (depth > MaxDepth)
            throw new FormatException($"more than {MaxDepth} variables are nested in each other");
        var result = new StringBuilder();
        var open = 0; // literal braces within an operand, as in ${JSON:-{}}
        while (_position < text.Length && (depth == 0 || open > 0 || text[_position] != '}'))
        {
            var next = text[_position];
            // A literal { counts only if enough } remain to close it and all variables: ${A:-{} has the default "{".
            if (next == '{' && depth > 0 && _closingBraces > open + depth)
                open++;
            else if (next == '}' && open > 0)
                open--;
            if (next == '$')
                result.Append(ReadVariable(isUsed, depth));
            else
                result.Append(Take());
            if (result.Length > MaxLength)
                throw new FormatException($"after interpolation, the value is longer than {MaxLength} characters");
        }
        return result.ToString();
    }

    private string ReadVariable(bool isUsed, int depth)
    {
        _position++;
        if (Accept('$'))
            return "$";
        if (Accept('{'))
            return ReadBraced(isUsed, depth);
        var name = TakeName();
        if (name.Length == 0)
            return "$";
        if (valueOf(name) is { } value)
            return value;
        if (onKept is null)
            return Unset(name, isUsed);
        if (isUsed)
            onKept();
        return "$" + name;
    }

    private string ReadBraced(bool isUsed, int depth)
    {
        var name = TakeName();
        if (name.Length == 0)
            throw new FormatException("${ must be followed by a variable name; write $$ for a literal $");
        var value = valueOf(name);
        if (Accept('}'))
            return value ?? Unset(name, isUsed);
        if (Accept(':') && value?.Length == 0)
            value = null;
        var op = _position < text.Length ? text[_position++] : '\0';
        if (op is not ('-' or '?' or '+'))
            throw new FormatException(
                $"${{{name} is not closed by a }}: write ${{{name}}}, or ${{{name}:-text}} with a default");
        var usesOperand = op == '+' ? value is not null : value is null;
        var operand = Read(isUsed && usesOperand, depth + 1);
        if (!Accept('}'))
            throw new FormatException($"${{{name}{op} is not closed by a }}");
        return op switch
        {
            '+' => value is null ? "" : operand,
            '-' => value ?? operand,
            _ => value ?? (isUsed ? throw Missing(name, operand) : ""),
        };
    }

    private static FormatException Missing(string name, string reason) => new(
        $"the variable {name} is required{(reason.Length > 0 ? $" ({reason})" : "")}: "
        + "set it in the environment or in .env");

    private string Unset(string name, bool isUsed)
    {
        if (isUsed)
            onUnset(name);
        return "";
    }

    private bool Accept(char expected)
    {
        if (_position >= text.Length || text[_position] != expected)
            return false;
        Take();
        return true;
    }

    private char Take()
    {
        if (text[_position] == '}')
            _closingBraces--;
        return text[_position++];
    }

    private string TakeName()
    {
        var start = _position;
        while (_position < text.Length
            && (char.IsAsciiLetter(text[_position]) || text[_position] == '_'
                || (_position > start && char.IsAsciiDigit(text[_position]))))
            _position++;
        return text[start.._position];
    }
}
