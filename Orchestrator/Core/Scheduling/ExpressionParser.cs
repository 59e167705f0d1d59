namespace Orchestrator.Core.Scheduling;

/// <summary>
/// Parses an expression: <c>key == value</c>, <c>!=</c>, their soft forms <c>==~</c> and <c>!=~</c>, <c>&gt;</c>,
/// <c>&gt;=</c>, <c>&lt;</c>, <c>&lt;=</c>, <c>in (a, b)</c>, <c>notin (a, b)</c>, <c>exists</c>, <c>!exists</c>.
/// </summary>
public sealed class ExpressionParser(string text)
{
    public const int MaxLength = 1024;
    private const int MaxValues = 64;
    private const string KeyEnds = "=!<>~(),";
    private const string Operators = "==, !=, ==~, !=~, >, >=, <, <=, in (…), notin (…), exists, !exists";

    /// <summary>Each operator precedes its own prefixes, so the longest match wins.</summary>
    private static readonly (string Sign, ExpressionOperator Operator)[] Symbols =
    [
        ("==", ExpressionOperator.AnyOf), ("!=", ExpressionOperator.NoneOf), (">=", ExpressionOperator.AtLeast),
        ("<=", ExpressionOperator.AtMost), (">", ExpressionOperator.Above), ("<", ExpressionOperator.Below),
    ];

    private static readonly (string Word, ExpressionOperator Operator)[] Keywords =
    [
        ("in", ExpressionOperator.AnyOf), ("notin", ExpressionOperator.NoneOf), ("exists", ExpressionOperator.Exists),
        ("!exists", ExpressionOperator.Absent),
    ];

    private int _index;

    private bool IsAtEnd => _index == text.Length;

    public static bool IsKey(string text) => text.Length > 0 && !text.Any(EndsKey);

    /// <exception cref="ExpressionException"/>
    public Expression Parse()
    {
        if (text.Length > MaxLength)
            throw new ExpressionException(text[..32] + "…", MaxLength + 1, $"longer than {MaxLength} characters");
        SkipSpace();
        var keyPosition = _index + 1;
        var key = ReadKey();
        SkipSpace();
        var (operation, isKeyword) = ReadOperator();
        var isSoft = !isKeyword && operation is ExpressionOperator.AnyOf or ExpressionOperator.NoneOf && TrySkipTilde();
        SkipSpace();
        ImmutableArray<ExpressionValue> values = [];
        if (operation is not (ExpressionOperator.Exists or ExpressionOperator.Absent))
            values = isKeyword ? ReadList() : [ReadValue(isSoft)];
        SkipSpace();
        return IsAtEnd
            ? new Expression(text, key, keyPosition, operation, values, isSoft)
            : throw SyntaxError("unexpected text after the expression");
    }

    private string ReadKey()
    {
        var begin = _index;
        while (!IsAtEnd && !EndsKey(text[_index]))
            _index++;
        return _index > begin ? text[begin.._index] : throw SyntaxError("expected a key, as in node.labels.zone==a");
    }

    private static bool EndsKey(char character) => char.IsWhiteSpace(character) || KeyEnds.Contains(character);

    private (ExpressionOperator Operator, bool IsWord) ReadOperator()
    {
        foreach (var (symbol, operation) in Symbols)
            if (TrySkip(symbol))
                return (operation, false);
        foreach (var (word, operation) in Keywords)
        {
            if (IsAt(word) && IsEndOfWord(_index + word.Length))
            {
                _index += word.Length;
                return (operation, true);
            }
        }
        throw SyntaxError($"expected an operator: {Operators}{(IsAt("=") ? "; use == for equality" : "")}");
    }

    private ExpressionValue ReadValue(bool isSoft)
    {
        var value = text[_index..].TrimEnd();
        if (value.Length == 0)
            throw SyntaxError("no value after the operator");
        var equals = value.IndexOf('=');
        if (value[0] != '/' && equals >= 0)
            throw SyntaxError("more than one operator", _index + equals);
        if (isSoft && value[0] == '~')
            throw SyntaxError("more than one ~");
        var position = _index + 1;
        _index = text.Length;
        return new ExpressionValue(value, position);
    }

    private ImmutableArray<ExpressionValue> ReadList()
    {
        if (!TrySkip("("))
            throw SyntaxError("expected a list, as in zone in (a, b)");
        var values = ImmutableArray.CreateBuilder<ExpressionValue>();
        do
        {
            if (values.Count == MaxValues)
                throw SyntaxError($"a list can have at most {MaxValues} values");
            values.Add(ReadItem());
        }
        while (TrySkip(","));
        return TrySkip(")") ? values.ToImmutable() : throw SyntaxError("unterminated list: expected )");
    }

    /// <summary>A regular expression ends at the first slash that is followed by an item delimiter.</summary>
    private ExpressionValue ReadItem()
    {
        SkipSpace();
        var begin = _index;
        var isRegex = !IsAtEnd && text[_index] == '/';
        while (!IsAtEnd && !IsAtEndOfItem(begin, isRegex))
            _index++;
        var value = text[begin.._index].TrimEnd();
        return value.Length > 0
            ? new ExpressionValue(value, begin + 1)
            : throw SyntaxError("a list cannot contain empty values", begin);
    }

    private bool IsAtEndOfItem(int begin, bool isRegex) =>
        text[_index] is ',' or ')' && (!isRegex || text.AsSpan(begin.._index).TrimEnd() is [_, .., '/']);

    private bool TrySkipTilde()
    {
        SkipSpace();
        return TrySkip("~");
    }

    private bool TrySkip(string symbol)
    {
        if (!IsAt(symbol))
            return false;
        _index += symbol.Length;
        return true;
    }

    private bool IsAt(string symbol) => string.CompareOrdinal(text, _index, symbol, 0, symbol.Length) == 0;

    private bool IsEndOfWord(int index) => index == text.Length || char.IsWhiteSpace(text[index]) || text[index] == '(';

    private void SkipSpace()
    {
        while (!IsAtEnd && char.IsWhiteSpace(text[_index]))
            _index++;
    }

    private ExpressionException SyntaxError(string reason, int? index = null) =>
        new(text, (index ?? _index) + 1, reason);
}
