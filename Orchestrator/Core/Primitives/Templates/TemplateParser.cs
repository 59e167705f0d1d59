using System.Globalization;

namespace Orchestrator.Core.Primitives.Templates;

/// <summary>A recursive descent parser for a subset of Go's text/template. The dot is the current value.</summary>
/// <param name="isPortable">true for service templates, which must keep exactly the syntax of 0.2 to 0.4: fields,
/// strings, calls, pipes, parentheses and <c>if</c>. False for the richer syntax of the CLI's <c>--format</c></param>
/// <param name="check">receives each field of the dot and each call, and throws to reject it</param>
public sealed class TemplateParser(string source, bool isPortable, Action<TemplateNode> check)
{
    private readonly ImmutableArray<TemplatePiece> _pieces = TemplateLexer.Split(source, isPortable);
    private int _nextPiece;
    private TemplateAction _action = new([], 0, 0); // the current {{ }}
    private int _nextToken;

    private int MaxBlockDepth => isPortable ? 200 : 32;

    private int MaxParenthesisDepth => isPortable ? 16 : 32;

    private TemplateToken? Next => _nextToken < _action.Tokens.Length ? _action.Tokens[_nextToken] : null;

    private int Position => Next?.Position ?? _action.End;

    private bool IsAtOperand => Next switch
    {
        null => false,
        { Kind: TemplateTokenKind.Text or TemplateTokenKind.Field } => true,
        { Kind: TemplateTokenKind.Punctuation, Text: var text } => text == "(",
        _ => !isPortable,
    };

    /// <exception cref="TemplateException">the template is not valid</exception>
    public static ImmutableArray<TemplateNode> Parse(string text, bool isPortable, Action<TemplateNode> check)
    {
        var parser = new TemplateParser(text, isPortable, check);
        var nodes = parser.ParseList(depth: 0, out var closer);
        if (closer is null)
            return nodes;
        throw isPortable
            ? new TemplateException($"there is no if before this {closer}", parser._action.Position)
            : new TemplateException("{{" + closer + "}} without a block before it", parser._action.Tokens[0].Position);
    }

    /// <param name="closer">the <c>else</c> or <c>end</c> that closed the list; null at the end of the text</param>
    private ImmutableArray<TemplateNode> ParseList(int depth, out string? closer)
    {
        var nodes = ImmutableArray.CreateBuilder<TemplateNode>();
        closer = null;
        while (closer is null && _nextPiece < _pieces.Length)
        {
            var piece = _pieces[_nextPiece++];
            if (piece is TemplateLiteral literal)
            {
                nodes.Add(new ConstantNode(literal.Text, literal.Position));
                continue;
            }
            (_action, _nextToken) = ((TemplateAction)piece, 0);
            var word = Next is { Kind: TemplateTokenKind.Name } name ? name.Text : null;
            if (word is "else" or "end")
                closer = Take().Text;
            else if (word == "if" || (!isPortable && word is "range" or "with"))
                nodes.Add(ParseBlock(depth + 1));
            else
                nodes.Add(ParseRestOfAction());
        }
        return nodes.ToImmutable();
    }

    private BlockNode ParseBlock(int depth)
    {
        var position = isPortable ? _action.Position : Position;
        if (depth > MaxBlockDepth)
            throw new TemplateException($"more than {MaxBlockDepth} nested blocks", position);
        var keyword = Take().Text;
        var variables = keyword == "range" ? ParseVariables() : [];
        var condition = ParseRestOfAction();
        var block = new BlockNode(keyword, variables, condition, ParseList(depth, out var closer), [], position);
        if (closer == "else")
        {
            if (IsAtChainedBlock)
                return block with { Else = [ParseBlock(depth + 1)] }; // consumes the {{end}} of both blocks
            if (Next is not null)
                throw new TemplateException("nothing can follow else", Position);
            block = block with { Else = ParseList(depth, out closer) };
        }
        return closer switch
        {
            null when isPortable => throw new TemplateException(
                "the condition is not closed: {{end}} is missing", position),
            null => throw new TemplateException("{{" + keyword + "}} is never closed by {{end}}", position),
            "else" => throw new TemplateException("a condition can have only one else", _action.Position),
            _ when isPortable && Next is not null => throw new TemplateException("nothing can follow end", Position),
            _ => block,
        };
    }

    /// <summary>As in <c>else if</c>. Agents of 0.2 to 0.4 do not check the token kind of that <c>if</c>.</summary>
    private bool IsAtChainedBlock =>
        isPortable ? Next is { Text: "if" } : Next is { Kind: TemplateTokenKind.Name, Text: "if" or "with" };

    /// <summary>The optional <c>$value :=</c> or <c>$key, $value :=</c> of a range.</summary>
    private ImmutableArray<string> ParseVariables()
    {
        var before = _action.Tokens.TakeWhile(token => token is not { Kind: TemplateTokenKind.Punctuation, Text: ":=" })
            .ToList();
        if (before.Count == _action.Tokens.Length)
            return [];
        ImmutableArray<string> names =
            [.. before.Where(token => token.Kind == TemplateTokenKind.Variable).Select(token => token.Text)];
        if (names.Length is 0 or > 2 || names.Contains(""))
            throw new TemplateException("write {{range $key, $value := …}}", Position);
        _nextToken = before.Count + 1;
        return names;
    }

    private TemplateNode ParseRestOfAction()
    {
        var node = ParsePipeline(depth: 0);
        return Next is null ? node : throw Unexpected();
    }

    private TemplateNode ParsePipeline(int depth)
    {
        var node = ParseCommand(depth, piped: null);
        while (Accept("|"))
            node = ParseCommand(depth, node);
        return node;
    }

    /// <param name="piped">the previous stage of the pipeline, which becomes the last argument</param>
    private TemplateNode ParseCommand(int depth, TemplateNode? piped)
    {
        var position = Position;
        var isBoolean = !isPortable && Next is { Text: "true" or "false" };
        if (Next is { Kind: TemplateTokenKind.Name } && !isBoolean)
            return ParseCall(depth, piped, position);
        var node = IsAtOperand ? ParseOperand(depth) : throw Unexpected();
        if (piped is not null)
        {
            node = !isPortable && node is CallNode call
                ? call with { Arguments = call.Arguments.Add(piped) }
                : throw new TemplateException("only a function can follow |", position);
        }
        return IsAtOperand
            ? throw new TemplateException("this is not a function: it takes no arguments", position)
            : node;
    }

    private TemplateNode ParseCall(int depth, TemplateNode? piped, int position)
    {
        var (name, arguments) = (Take().Text, ImmutableArray.CreateBuilder<TemplateNode>());
        while (IsAtOperand)
            arguments.Add(ParseOperand(depth));
        if (piped is not null)
            arguments.Add(piped);
        return Checked(new CallNode(name, arguments.ToImmutable(), position));
    }

    private TemplateNode ParseOperand(int depth)
    {
        if (depth > MaxParenthesisDepth)
            throw new TemplateException($"more than {MaxParenthesisDepth} nested parentheses", Position);
        var (kind, text, position, _) = Take();
        return kind switch
        {
            TemplateTokenKind.Text => new ConstantNode(text, position),
            TemplateTokenKind.Number =>
                decimal.TryParse(text, NumberStyles.Number, CultureInfo.InvariantCulture, out var number)
                    ? new ConstantNode(number, position)
                    : throw new TemplateException($"\"{text}\" is not a number", position),
            TemplateTokenKind.Field =>
                Checked(new FieldNode(null, ParsePath(IsPathPart(text) ? [text] : []), position)),
            TemplateTokenKind.Variable => new FieldNode(new VariableNode(text, position), ParsePath([]), position),
            TemplateTokenKind.Name when text is "true" or "false" => new ConstantNode(text == "true", position),
            TemplateTokenKind.Name => Checked(new CallNode(text, [], position)),
            TemplateTokenKind.Punctuation => ParseParentheses(depth + 1, position),
        };
    }

    private TemplateNode ParseParentheses(int depth, int position)
    {
        var node = ParsePipeline(depth);
        if (!Accept(")"))
            throw new TemplateException(isPortable ? "the parenthesis is not closed" : "( is never closed", position);
        return !isPortable && ParsePath([]) is [_, ..] path ? new FieldNode(node, path, position) : node;
    }

    /// <summary>Appends the fields that follow without white space.</summary>
    private ImmutableArray<string> ParsePath(List<string> path)
    {
        while (Next is { Kind: TemplateTokenKind.Field, FollowsSpace: false } field && IsPathPart(field.Text))
            path.Add(Take().Text);
        return [.. path];
    }

    /// <summary>The portable syntax reads a lone dot as a field with an empty name, not as a value.</summary>
    private bool IsPathPart(string field) => isPortable || field.Length > 0;

    private TemplateNode Checked(TemplateNode node)
    {
        check(node);
        return node;
    }

    private TemplateToken Take() => _action.Tokens[_nextToken++];

    private bool Accept(string punctuation)
    {
        if (Next is not { Kind: TemplateTokenKind.Punctuation } token || token.Text != punctuation)
            return false;
        _nextToken++;
        return true;
    }

    private TemplateException Unexpected() =>
        new(Next is { } token ? $"\"{token.SourceText}\" is not expected here" : "a value is missing here", Position);
}
