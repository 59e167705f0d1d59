using System.Text;

namespace Orchestrator.Core.Primitives.Templates;

public enum TemplateTokenKind
{
    Name,
    Field,
    Variable,
    Text,
    Number,
    Punctuation,
}

/// <param name="Text">without the dot of a field, the dollar of a variable or the quotes of a string</param>
/// <param name="Position">in the whole template, from 0</param>
public readonly record struct TemplateToken(TemplateTokenKind Kind, string Text, int Position, bool FollowsSpace)
{
    public string SourceText => Kind switch
    {
        TemplateTokenKind.Field => "." + Text,
        TemplateTokenKind.Variable => "$" + Text,
        _ => Text,
    };
}

/// <param name="Position">the zero-based index of the piece's first character</param>
public abstract record TemplatePiece(int Position);

public sealed record TemplateLiteral(string Text, int Position) : TemplatePiece(Position);

/// <summary>The tokens between <c>{{</c> and <c>}}</c>.</summary>
/// <param name="End">position of the closing braces</param>
public sealed record TemplateAction(ImmutableArray<TemplateToken> Tokens, int Position, int End)
    : TemplatePiece(Position);

/// <summary>
/// Splits a Go text/template into literal text and actions, and actions into tokens. Drops comments and the white
/// space next to trim markers. <see cref="TemplateParser"/> interprets the tokens.
/// </summary>
public sealed class TemplateLexer(string source, bool isStrict)
{
    private const string Open = "{{";
    private const string Close = "}}";
    private const string TrimmingClose = "-}}";

    private int _position;

    /// <param name="isStrict">if false, a quoted string may contain line breaks and unknown escapes, and a comment
    /// ends with its action</param>
    /// <exception cref="TemplateException">the template is not valid</exception>
    public static ImmutableArray<TemplatePiece> Split(string text, bool isStrict) =>
        new TemplateLexer(text, isStrict).Split();

    private ImmutableArray<TemplatePiece> Split()
    {
        var pieces = ImmutableArray.CreateBuilder<TemplatePiece>();
        var trimsAfter = false;
        while (true)
        {
            var open = source.IndexOf(Open, _position, StringComparison.Ordinal);
            var marker = open + Open.Length;
            var trimsBefore = open >= 0
                && marker + 1 < source.Length && source[marker] == '-' && char.IsWhiteSpace(source[marker + 1]);
            var literal = source[_position..(open < 0 ? source.Length : open)];
            literal = trimsAfter ? literal.TrimStart() : literal;
            literal = trimsBefore ? literal.TrimEnd() : literal;
            if (literal.Length > 0)
                pieces.Add(new TemplateLiteral(literal, _position));
            if (open < 0)
                return pieces.ToImmutable();
            _position = trimsBefore ? marker + 1 : marker;
            if (IsComment())
                trimsAfter = SkipComment(open);
            else
                pieces.Add(ReadAction(open, out trimsAfter));
        }
    }

    private bool IsComment() => source.AsSpan(_position).TrimStart().StartsWith("/*", StringComparison.Ordinal);

    /// <returns>whether to trim the white space after the comment</returns>
    private bool SkipComment(int open)
    {
        var end = source.IndexOf("/*", _position, StringComparison.Ordinal) + 2;
        if (isStrict)
        {
            end = source.IndexOf("*/", end, StringComparison.Ordinal) + 2;
            if (end < 2)
                throw new TemplateException("the comment is not closed: */ is missing", open);
        }
        var close = source.IndexOf(Close, end, StringComparison.Ordinal);
        if (close < 0)
            throw new TemplateException("the action is not closed: }} is missing", open);
        var rest = source[end..close];
        if (isStrict && rest is not ("" or " -"))
            throw new TemplateException("a comment must fill its action: }} must follow */", end);
        _position = close + Close.Length;
        return rest.EndsWith(" -", StringComparison.Ordinal);
    }

    private TemplateAction ReadAction(int open, out bool trimsAfter)
    {
        var tokens = ImmutableArray.CreateBuilder<TemplateToken>();
        while (true)
        {
            var before = _position;
            SkipSpace();
            var (start, isSpaced) = (_position, _position > before);
            trimsAfter = isSpaced && Accept(TrimmingClose);
            if (trimsAfter || Accept(Close))
                return new TemplateAction(tokens.ToImmutable(), open, start);
            if (_position == source.Length)
                throw new TemplateException("the action is not closed: }} is missing", open);
            var (kind, text) = ReadToken();
            tokens.Add(new TemplateToken(kind, text, start, isSpaced));
        }
    }

    private (TemplateTokenKind Kind, string Text) ReadToken()
    {
        switch (source[_position])
        {
            case '"':
                return (TemplateTokenKind.Text, ReadQuoted());
            case '`':
                return (TemplateTokenKind.Text, ReadRaw());
            case '.':
                _position++;
                return (TemplateTokenKind.Field, TakeWhile(IsNamePart));
            case '$':
                _position++;
                return (TemplateTokenKind.Variable, TakeWhile(IsNamePart));
            case ':' when Accept(":="):
                return (TemplateTokenKind.Punctuation, ":=");
            case '|' or '(' or ')' or ',' or '=':
                return (TemplateTokenKind.Punctuation, source[_position++].ToString());
            case '-' or (>= '0' and <= '9'):
                var sign = source[_position++];
                return (TemplateTokenKind.Number, sign + TakeWhile(c => IsNamePart(c) || c == '.'));
            case var c when IsNamePart(c):
                return (TemplateTokenKind.Name, TakeWhile(IsNamePart));
            case var other:
                throw new TemplateException($"\"{other}\" is not expected here", _position);
        }
    }

    private void SkipSpace() => TakeWhile(char.IsWhiteSpace);

    private string TakeWhile(Func<char, bool> predicate)
    {
        var start = _position;
        while (_position < source.Length && predicate(source[_position]))
            _position++;
        return source[start.._position];
    }

    private static bool IsNamePart(char c) => c == '_' || char.IsLetterOrDigit(c);

    private bool Accept(string expected)
    {
        if (string.CompareOrdinal(source, _position, expected, 0, expected.Length) != 0)
            return false;
        _position += expected.Length;
        return true;
    }

    private string ReadRaw()
    {
        var end = source.IndexOf('`', _position + 1);
        if (end < 0)
            throw new TemplateException("the quoted string is not closed: ` is missing", _position);
        var value = source[(_position + 1)..end];
        _position = end + 1;
        return value;
    }

    private string ReadQuoted()
    {
        var begin = _position++;
        var value = new StringBuilder();
        while (_position < source.Length && source[_position] != '"' && !(isStrict && source[_position] == '\n'))
            value.Append(source[_position] == '\\' ? ReadEscape() : source[_position++]);
        if (_position == source.Length || source[_position] != '"')
            throw new TemplateException("the quoted string is not closed: \" is missing", begin);
        _position++;
        return value.ToString();
    }

    private char ReadEscape()
    {
        var escaped = _position + 1 < source.Length ? source[_position + 1] : '\0';
        var value = escaped switch
        {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            '"' or '\\' => escaped,
            not '\0' when !isStrict => escaped,
            _ => throw new TemplateException(
                $"\\{escaped} is not a valid escape: use \\n, \\t, \\r, \\\" or \\\\", _position),
        };
        _position += 2;
        return value;
    }
}

/// <summary>A template cannot be parsed or expanded. The message is for the user.</summary>
/// <param name="position">zero-based index of the offending character</param>
public sealed class TemplateException(string problem, int position)
    : Exception($"{problem} (at character {position + 1})")
{
    public int Position { get; } = position;

    /// <summary>The message without its position.</summary>
    public string Problem { get; } = problem;
}
