namespace Orchestrator.Core.Scheduling;

public enum ExpressionOperator
{
    /// <summary><c>==</c>, <c>in</c></summary>
    AnyOf,

    /// <summary><c>!=</c>, <c>notin</c></summary>
    NoneOf,

    Above,

    AtLeast,

    Below,

    AtMost,

    Exists,

    Absent,
}

/// <summary>A parsed condition, <c>key OP value</c>.</summary>
/// <param name="Values">one or more; none for <see cref="ExpressionOperator.Exists"/> and its opposite</param>
/// <param name="IsSoft">ignored when nothing satisfies it</param>
/// <param name="KeyPosition">the key's one-based index in the text</param>
public sealed record Expression(
    string Text, string Key, int KeyPosition, ExpressionOperator Operator, ImmutableArray<ExpressionValue> Values,
    bool IsSoft)
{
    /// <param name="key">the canonical key</param>
    internal string ToCanonical(string key, Func<string, string> canonicalize) => string.Join('\n',
        [$"{key} {Operator} {IsSoft}",
            .. Values.Select(value => canonicalize(value.Text)).Order(StringComparer.Ordinal)]);
}

/// <param name="Position">the value's one-based index in the expression</param>
public readonly record struct ExpressionValue(string Text, int Position);
