namespace Orchestrator.Core.Primitives.Templates;

/// <param name="Position">index of its first character in the template, from 0</param>
public closed record TemplateNode(int Position);

/// <summary>A node that has a value.</summary>
public closed record ExpressionNode(int Position) : TemplateNode(Position);

/// <summary>Text outside actions, or a literal.</summary>
/// <param name="Value">a string, a bool or a decimal</param>
public sealed record ConstantNode(object Value, int Position) : ExpressionNode(Position);

/// <param name="Name">without the dollar sign, so it is empty for <c>$</c></param>
internal sealed record VariableNode(string Name, int Position) : ExpressionNode(Position);

/// <summary><c>{{$name := value}}</c>, or <c>{{$name = value}}</c> for a variable that is declared already.</summary>
internal sealed record AssignmentNode(string Name, bool Declares, ExpressionNode Value, int Position)
    : TemplateNode(Position);

/// <summary><c>.A.B</c>, <c>$x.A.B</c> or <c>(…).A.B</c>.</summary>
/// <param name="Target">null for the dot</param>
public sealed record FieldNode(ExpressionNode? Target, ImmutableArray<string> Path, int Position)
    : ExpressionNode(Position);

/// <summary><c>name a b</c>. In a pipeline, the value on the left is the last argument.</summary>
public sealed record CallNode(string Function, ImmutableArray<ExpressionNode> Arguments, int Position)
    : ExpressionNode(Position);

/// <summary><c>{{if x}}…{{else}}…{{end}}</c>, or a <c>range</c> or <c>with</c> block.</summary>
/// <param name="Variables">the names in <c>{{range $key, $value := …}}</c>; the last one is the value</param>
internal sealed record BlockNode(
    string Keyword,
    ImmutableArray<string> Variables,
    ExpressionNode Condition,
    ImmutableArray<TemplateNode> Then,
    ImmutableArray<TemplateNode> Else,
    int Position) : TemplateNode(Position);
