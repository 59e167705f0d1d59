using System.Globalization;

namespace Orchestrator.Core.Primitives.Templates;

/// <summary>A recursive descent parser for a subset of Go's text/template. The dot is the current value.</summary>
/// <param name="check">receives each call and each field of the initial dot, and throws to reject it</param>
public sealed class TemplateParser(string source, TemplateSyntax syntax, Action<TemplateNode> check)
{
    private readonly ImmutableArray<TemplatePiece> _pieces =
        TemplateLexer.Split(source, isStrict: syntax != TemplateSyntax.Format);

    private int _nextPiece;
    private TemplateAction _action = new([], 0, 0); // the current {{ }}
    private int _nextToken;
    private ImmutableHashSet<string> _variables = [""]; // those in scope
    private bool _hasInitialDot = true;

    private bool IsPortable => syntax == TemplateSyntax.Portable;

    private int MaxBlockDepth => IsPortable ? 200 : 32;

    private int MaxParenthesisDepth => IsPortable ? 16 : 32;

    private TemplateToken? Next => _nextToken < _action.Tokens.Length ? _action.Tokens[_nextToken] : null;

    private int Position => Next?.Position ?? _action.End;

    private bool IsAtOperand => Next switch
    {
        null => false,
        { Kind: TemplateTokenKind.Text or TemplateTokenKind.Field } => true,
        { Kind: TemplateTokenKind.Punctuation, Text: var text } => text == "(",
        _ => !IsPortable,
    };

    /// <exception cref="TemplateException">the template is not valid</exception>
    public static ImmutableArray<TemplateNode> Parse(string text, TemplateSyntax syntax, Action<TemplateNode> check)
    {
        var parser = new TemplateParser(text, syntax, check);
        var nodes = parser.ParseList(depth: 0, out var closer);
        if (closer is null)
            return nodes;
        throw parser.IsPortable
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
            else if (word == "if" || (!IsPortable && word is "range" or "with"))
                nodes.Add(ParseBlock(depth + 1));
            else
                nodes.Add(ParseStatement());
        }
        return nodes.ToImmutable();
    }

    private BlockNode ParseBlock(int depth)
    {
        var position = IsPortable ? _action.Position : Position;
        if (depth > MaxBlockDepth)
            throw new TemplateException($"more than {MaxBlockDepth} nested blocks", position);
        var keyword = Take().Text;
        var variables = ParseVariables(keyword);
        var condition = ParseRestOfAction();
        var (outerVariables, hadInitialDot) = (_variables, _hasInitialDot);
        var blockVariables = outerVariables.Union(variables);
        (_variables, _hasInitialDot) = (blockVariables, hadInitialDot && keyword == "if");
        var block = new BlockNode(keyword, variables, condition, ParseList(depth, out var closer), [], position);
        (_variables, _hasInitialDot) = (blockVariables, hadInitialDot);
        block = ParseRestOfBlock(block, closer, depth);
        _variables = outerVariables;
        return block;
    }

    /// <param name="closer">what ended the block's first branch</param>
    private BlockNode ParseRestOfBlock(BlockNode block, string? closer, int depth)
    {
        var (keyword, position) = (block.Keyword, block.Position);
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
            null when IsPortable => throw new TemplateException(
                "the condition is not closed: {{end}} is missing", position),
            null => throw new TemplateException("{{" + keyword + "}} is never closed by {{end}}", position),
            "else" => throw new TemplateException("a condition can have only one else", _action.Position),
            _ when IsPortable && Next is not null => throw new TemplateException("nothing can follow end", Position),
            _ => block,
        };
    }

    /// <summary>As in <c>else if</c>. In stored templates, that <c>if</c> may be any kind of token.</summary>
    private bool IsAtChainedBlock =>
        IsPortable ? Next is { Text: "if" } : Next is { Kind: TemplateTokenKind.Name, Text: "if" or "with" };

    /// <summary>The optional <c>$value :=</c> of a block, or <c>$key, $value :=</c> of a range.</summary>
    private ImmutableArray<string> ParseVariables(string keyword)
    {
        var before = _action.Tokens.Skip(_nextToken)
            .TakeWhile(token => token is not { Kind: TemplateTokenKind.Punctuation, Text: ":=" }).ToList();
        if (IsPortable || _nextToken + before.Count == _action.Tokens.Length)
            return [];
        ImmutableArray<string> names =
            [.. before.Where(token => token.Kind == TemplateTokenKind.Variable).Select(token => token.Text)];
        var isRange = keyword == "range";
        if (names.IsEmpty || names.Length > (isRange ? 2 : 1) || names.Contains(""))
            throw new TemplateException(
                "write {{" + keyword + (isRange ? " $key," : "") + " $value := …}}", Position);
        _nextToken += before.Count + 1;
        return names;
    }

    private TemplateNode ParseStatement()
    {
        if (IsPortable || _action.Tokens is not
            [
                { Kind: TemplateTokenKind.Variable, Text.Length: > 0 } variable,
                { Kind: TemplateTokenKind.Punctuation, Text: ":=" or "=" } sign, ..,
            ])
            return ParseRestOfAction();
        var declares = sign.Text == ":=";
        if (!declares)
            RequireDeclared(variable.Text, variable.Position);
        _nextToken = 2;
        var value = ParseRestOfAction();
        _variables = _variables.Add(variable.Text);
        return new AssignmentNode(variable.Text, declares, value, variable.Position);
    }

    private VariableNode RequireDeclared(string name, int position) =>
        syntax == TemplateSyntax.Format || _variables.Contains(name)
            ? new VariableNode(name, position)
            : throw new TemplateException($"unknown variable ${name}", position);

    private ExpressionNode ParseRestOfAction()
    {
        var node = ParsePipeline(depth: 0);
        return Next is null ? node : throw Unexpected();
    }

    private ExpressionNode ParsePipeline(int depth)
    {
        var node = ParseCommand(depth, piped: null);
        while (Accept("|"))
            node = ParseCommand(depth, node);
        return node;
    }

    /// <param name="piped">the previous stage of the pipeline, which becomes the last argument</param>
    private ExpressionNode ParseCommand(int depth, ExpressionNode? piped)
    {
        var position = Position;
        var isBoolean = !IsPortable && Next is { Text: "true" or "false" };
        if (Next is { Kind: TemplateTokenKind.Name } && !isBoolean)
            return ParseCall(depth, piped, position);
        var node = IsAtOperand ? ParseOperand(depth) : throw Unexpected();
        if (piped is not null)
        {
            node = !IsPortable && node is CallNode call
                ? call with { Arguments = call.Arguments.Add(piped) }
                : throw new TemplateException("only a function can follow |", position);
        }
        return IsAtOperand
            ? throw new TemplateException("this is not a function: it takes no arguments", position)
            : node;
    }

    private ExpressionNode ParseCall(int depth, ExpressionNode? piped, int position)
    {
        var (name, arguments) = (Take().Text, ImmutableArray.CreateBuilder<ExpressionNode>());
        while (IsAtOperand)
            arguments.Add(ParseOperand(depth));
        if (piped is not null)
            arguments.Add(piped);
        return Checked(new CallNode(name, arguments.ToImmutable(), position));
    }

    private ExpressionNode ParseOperand(int depth)
    {
        if (depth > MaxParenthesisDepth)
            throw new TemplateException($"more than {MaxParenthesisDepth} nested parentheses", Position);
        var (kind, text, position, _) = Take();
        return kind switch
        {
            TemplateTokenKind.Text => new ConstantNode(text, position),
            // Go reads 010 as octal, and prints 1.50 as 1.5.
            TemplateTokenKind.Number when syntax == TemplateSyntax.File && !IsPlainInteger(text) =>
                throw new TemplateException($"{text} is not a decimal integer: write it as a quoted string", position),
            TemplateTokenKind.Number =>
                decimal.TryParse(text, NumberStyles.Number, CultureInfo.InvariantCulture, out var number)
                    ? new ConstantNode(number, position)
                    : throw new TemplateException($"\"{text}\" is not a number", position),
            TemplateTokenKind.Field =>
                Checked(new FieldNode(null, ParsePath(IsPathPart(text) ? [text] : []), position)),
            TemplateTokenKind.Variable => new FieldNode(RequireDeclared(text, position), ParsePath([]), position),
            TemplateTokenKind.Name when text is "true" or "false" => new ConstantNode(text == "true", position),
            TemplateTokenKind.Name => Checked(new CallNode(text, [], position)),
            TemplateTokenKind.Punctuation => ParseParentheses(depth + 1, position),
        };
    }

    private static bool IsPlainInteger(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number)
        && number.ToString(CultureInfo.InvariantCulture) == text;

    private ExpressionNode ParseParentheses(int depth, int position)
    {
        var node = ParsePipeline(depth);
        if (!Accept(")"))
            throw new TemplateException(IsPortable ? "the parenthesis is not closed" : "( is never closed", position);
        return !IsPortable && ParsePath([]) is [_, ..] path ? new FieldNode(node, path, position) : node;
    }

    /// <summary>Appends the fields that follow without white space.</summary>
    private ImmutableArray<string> ParsePath(List<string> path)
    {
        while (Next is { Kind: TemplateTokenKind.Field, FollowsSpace: false } field && IsPathPart(field.Text))
            path.Add(Take().Text);
        return [.. path];
    }

    /// <summary>The portable syntax reads a lone dot as a field with an empty name, not as a value.</summary>
    private bool IsPathPart(string field) => IsPortable || field.Length > 0;

    private ExpressionNode Checked(ExpressionNode node)
    {
        if (_hasInitialDot || node is CallNode)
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
