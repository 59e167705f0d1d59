using System.Diagnostics.CodeAnalysis;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Scheduling;

/// <summary>A condition on a node, <c>node.labels.zone == a</c>.</summary>
public sealed class Constraint
{
    private readonly NodeAttribute _attribute;
    private readonly Condition _condition;

    private Constraint(Expression expression)
    {
        Expression = expression;
        _attribute = NodeAttribute.Find(expression.Key) ?? throw new ExpressionException(
            expression.Text, expression.KeyPosition, NodeAttribute.UnknownKeyMessage(expression.Key));
        _condition = new Condition(expression, CreatePattern);
    }

    /// <summary>The expression as the user wrote it.</summary>
    public string Text => Expression.Text;

    /// <summary>A soft constraint is ignored when no node satisfies it.</summary>
    public bool IsSoft => Expression.IsSoft;

    /// <summary>False for the role and the node labels, which only a user's command changes.</summary>
    public bool IsReportedByHost => !_attribute.IsSetByUser;

    public Expression Expression { get; }

    /// <summary>Null when the node does not have the attribute.</summary>
    public string? ValueOn(Node node) =>
        Expression.Key == "node" ? _attribute.Alias(node) : _attribute.ValueOf(node);

    public bool Matches(Node node)
    {
        var (value, alias) = (_attribute.ValueOf(node), _attribute.Alias(node));
        if (value is null)
            return _condition.Matches([]);
        return alias is null ? _condition.Matches([value]) : _condition.Matches([value, alias]);
    }

    /// <param name="error">the position and cause of the error</param>
    public static bool TryParse(
        string text, [NotNullWhen(true)] out Constraint? constraint, [NotNullWhen(false)] out string? error)
    {
        try
        {
            constraint = new Constraint(new ExpressionParser(text).Parse());
            error = null;
            return true;
        }
        catch (ExpressionException e)
        {
            constraint = null;
            error = $"constraint {e.Message}";
            return false;
        }
    }

    /// <summary>The canonical form, for comparison. Invalid text is only trimmed.</summary>
    public static string Canonicalize(string text) => TryParse(text, out var constraint, out _)
        ? constraint.Expression.ToCanonical(
            NodeAttribute.CanonicalKey(constraint.Expression.Key), constraint._attribute.CanonicalValue)
        : text.Trim();

    private Predicate<string> CreatePattern(ExpressionValue value)
    {
        if (!ValuePattern.IsLiteral(value.Text))
            return ValuePattern.Parse(Expression, value, _attribute.IgnoresCase);
        if (!_attribute.IsAddress)
            return ValuePattern.Parse(
                Expression, value with { Text = _attribute.Normalize(value.Text) }, _attribute.IgnoresCase);
        return ValuePattern.ParseNetwork(value.Text) ?? throw new ExpressionException(
            Expression.Text, value.Position, "expected an address or a network, as in node.ip==10.0.0.0/8");
    }
}
