namespace Orchestrator.Core.Scheduling;

/// <summary>Evaluates an expression against the values that an object has for its key.</summary>
internal sealed class Condition
{
    private readonly ExpressionOperator _operator;
    private readonly ImmutableArray<Predicate<string>> _patterns;
    private readonly VersionNumber _bound;

    /// <exception cref="ExpressionException">a value is not valid for the operator</exception>
    public Condition(Expression expression, Func<ExpressionValue, Predicate<string>> pattern)
    {
        _operator = expression.Operator;
        if (!IsComparison(_operator))
            _patterns = [.. expression.Values.Select(pattern)];
        else if (!VersionNumber.TryParse(expression.Values[0].Text, out _bound))
            throw new ExpressionException(expression.Text, expression.Values[0].Position,
                "expected a number or a version, as in kernelversion>=6.1");
    }

    /// <param name="values">empty if the key is missing, which satisfies only the negative operators</param>
    public bool Matches(ReadOnlySpan<string> values)
    {
        if (_operator == ExpressionOperator.Exists)
            return !values.IsEmpty;
        if (_operator == ExpressionOperator.Absent)
            return values.IsEmpty;
        var found = false;
        foreach (var value in values)
            found |= MatchesValue(value);
        return found != (_operator == ExpressionOperator.NoneOf);
    }

    private bool MatchesValue(string value)
    {
        if (!IsComparison(_operator))
            return _patterns.Any(matches => matches(value));
        if (!VersionNumber.TryParse(value, out var actual))
            return false;
        var order = actual.CompareTo(_bound);
        return _operator switch
        {
            ExpressionOperator.Above => order > 0,
            ExpressionOperator.AtLeast => order >= 0,
            ExpressionOperator.Below => order < 0,
            _ => order <= 0,
        };
    }

    private static bool IsComparison(ExpressionOperator operation) => operation is ExpressionOperator.Above
        or ExpressionOperator.AtLeast or ExpressionOperator.Below or ExpressionOperator.AtMost;
}
