using System.Diagnostics.CodeAnalysis;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Scheduling;

/// <summary>The property by which an affinity selects tasks.</summary>
public enum AffinityKey
{
    /// <summary>The name or id of the task's service, or <c>self</c>.</summary>
    Service,

    /// <summary>The task's stack, or <c>self</c>.</summary>
    Stack,

    /// <summary>A label of the task or its service.</summary>
    Label,

    /// <summary>The name or id of the task or its container, or the name of its service.</summary>
    Task,

    /// <summary>An image that is present on the node, regardless of tasks.</summary>
    Image,
}

/// <summary>
/// A condition on the contents of a node or its topology domain: <c>service==cache</c>, <c>service!=~self</c>,
/// <c>com.example.tier==frontend @ node.labels.zone</c>.
/// </summary>
public sealed class Affinity
{
    private const string Self = "self";
    private const char TopologySign = '@';

    private readonly Condition _condition;

    private Affinity(string text)
    {
        var (expression, topology) = Split(text);
        (Text, IsSoft, Topology) = (text, expression.IsSoft, topology);
        Key = expression.Key switch
        {
            "service" => AffinityKey.Service,
            "stack" => AffinityKey.Stack,
            "task" or "container" => AffinityKey.Task,
            "image" => AffinityKey.Image,
            _ => AffinityKey.Label,
        };
        if (Key == AffinityKey.Label && NodeAttribute.IsPrefixed(expression.Key))
            throw new ExpressionException(text, expression.KeyPosition,
                $"'{expression.Key}' is a node attribute: use it in a constraint or after @");
        Label = Key == AffinityKey.Stack ? StackLabels.Namespace : expression.Key;
        IsNegative = expression.Operator is ExpressionOperator.NoneOf or ExpressionOperator.Absent;
        IncludesSelf = Key is AffinityKey.Service or AffinityKey.Stack
            && expression.Values.Any(value => value.Text == Self);
        var positive = WithoutNegation(expression); // the scheduler finds the matches, and then applies IsNegative
        if (positive is { Operator: ExpressionOperator.AnyOf, Values: [var only] } && ValuePattern.IsLiteral(only.Text))
            LiteralValue = only.Text;
        _condition = new Condition(positive, value => ValuePattern.Parse(
            expression, Key == AffinityKey.Image ? value with { Text = ImageName.AsListedByEngine(value.Text) } : value,
            ignoresCase: false));
    }

    public string Text { get; }

    /// <summary>A soft affinity is ignored when no node satisfies it.</summary>
    public bool IsSoft { get; }

    /// <summary>Anti-affinity: satisfied where nothing matches.</summary>
    public bool IsNegative { get; }

    public AffinityKey Key { get; }

    /// <summary>The label key, for <see cref="AffinityKey.Label"/> and <see cref="AffinityKey.Stack"/>.</summary>
    public string Label { get; }

    /// <summary>The values include <c>self</c>: the service or stack of the task being placed.</summary>
    public bool IncludesSelf { get; }

    /// <summary>The value, if the expression has exactly one literal value; otherwise null.</summary>
    public string? LiteralValue { get; }

    /// <summary>The topology key: nodes with the same value form one domain. Null: each node is a domain.</summary>
    public NodeAttribute? Topology { get; }

    public static bool TryParse(
        string text, [NotNullWhen(true)] out Affinity? affinity, [NotNullWhen(false)] out string? error)
    {
        try
        {
            affinity = new Affinity(text);
            error = null;
            return true;
        }
        catch (ExpressionException e)
        {
            affinity = null;
            error = $"affinity {e.Message}";
            return false;
        }
    }

    /// <summary>The canonical form, for comparison. Invalid text is only trimmed.</summary>
    public static string Canonicalize(string text)
    {
        try
        {
            var (expression, topology) = Split(text);
            var domain = topology is null ? "" : NodeAttribute.CanonicalKey(topology.Key);
            return $"{expression.ToCanonical(expression.Key, value => value)}\n@{domain}";
        }
        catch (ExpressionException)
        {
            return text.Trim();
        }
    }

    /// <summary>Whether any of the values matches, ignoring <see cref="IsNegative"/>.</summary>
    public bool MatchesAny(ReadOnlySpan<string> values) => _condition.Matches(values);

    private static Expression WithoutNegation(Expression expression) => expression with
    {
        Operator = expression.Operator switch
        {
            ExpressionOperator.NoneOf => ExpressionOperator.AnyOf,
            ExpressionOperator.Absent => ExpressionOperator.Exists,
            var other => other,
        },
    };

    /// <summary>The topology key follows the last <c>@</c>, if a space precedes it: values may contain one.</summary>
    private static (Expression Expression, NodeAttribute? Topology) Split(string text)
    {
        var at = text.LastIndexOf(TopologySign);
        if (at <= 0 || !char.IsWhiteSpace(text[at - 1]))
            return (new ExpressionParser(text).Parse(), null);
        var key = text[(at + 1)..].Trim();
        if (key.Length == 0)
            throw new ExpressionException(text, at + 2, "expected a node key after @, as in @ node.labels.zone");
        var topology = ExpressionParser.IsKey(key) ? NodeAttribute.Find(key) : null;
        if (topology is null)
            throw new ExpressionException(text, text.IndexOf(key, at, StringComparison.Ordinal) + 1,
                NodeAttribute.UnknownKeyMessage(key));
        return (new ExpressionParser(text[..at]).Parse(), topology);
    }
}
