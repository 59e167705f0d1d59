namespace Orchestrator.Core.Primitives.Templates;

/// <summary>The values and functions that a template is evaluated with.</summary>
/// <typeparam name="T">the representation of a value</typeparam>
public interface ITemplateData<T>
{
    /// <summary>The value of <c>$</c>, and the initial value of the dot.</summary>
    T Root { get; }

    T Constant(ConstantNode constant);

    T Field(T target, FieldNode field);

    /// <param name="evaluate">evaluates an argument on demand, so that a function can short-circuit</param>
    T Call(CallNode call, Func<ExpressionNode, T> evaluate);

    /// <summary>The keys and values that <c>range</c> iterates over.</summary>
    /// <param name="position">of the block, for an error</param>
    IEnumerable<(T Key, T Value)> Entries(T value, int position);

    bool IsTrue(T value);

    string ToText(T value);
}
