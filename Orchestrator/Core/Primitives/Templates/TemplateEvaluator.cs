using System.Diagnostics;
using System.Text;

namespace Orchestrator.Core.Primitives.Templates;

/// <summary>Executes a parsed template. An instance holds the state of one execution.</summary>
public sealed class TemplateEvaluator<T>(ITemplateData<T> data)
{
    private readonly StringBuilder _output = new();
    private readonly Dictionary<string, T> _variables = new(StringComparer.Ordinal) { [""] = data.Root };

    /// <exception cref="TemplateException">a field, a variable or a call cannot be evaluated</exception>
    public string Render(ImmutableArray<TemplateNode> nodes)
    {
        Write(nodes, data.Root);
        return _output.ToString();
    }

    private void Write(ImmutableArray<TemplateNode> nodes, T dot)
    {
        foreach (var node in nodes)
        {
            if (node is BlockNode block)
                WriteBlock(block, dot);
            else
                _output.Append(data.ToText(Evaluate(node, dot)));
        }
    }

    private void WriteBlock(BlockNode block, T dot)
    {
        var value = Evaluate(block.Condition, dot);
        if (!data.IsTrue(value))
            Write(block.Else, dot);
        else if (block.Keyword == "range")
            WriteRange(block, value);
        else
            Write(block.Then, block.Keyword == "with" ? value : dot);
    }

    private void WriteRange(BlockNode block, T collection)
    {
        var shadowed = _variables.Where(variable => block.Variables.Contains(variable.Key)).ToArray();
        foreach (var (key, element) in data.Entries(collection))
        {
            if (block.Variables is [.., var elementName])
                _variables[elementName] = element;
            if (block.Variables is [var keyName, _])
                _variables[keyName] = key;
            Write(block.Then, element);
        }
        foreach (var (name, value) in shadowed)
            _variables[name] = value;
    }

    private T Evaluate(TemplateNode node, T dot) => node switch
    {
        ConstantNode constant => data.Constant(constant),
        VariableNode variable => _variables.TryGetValue(variable.Name, out var value)
            ? value
            : throw new TemplateException($"unknown variable ${variable.Name}", node.Position),
        FieldNode field => data.Field(field.Target is null ? dot : Evaluate(field.Target, dot), field),
        CallNode call => EvaluatePipeline(call, dot),
        _ => throw new UnreachableException(),
    };

    /// <summary>The parser makes each stage the last argument of the next: <c>f | g x</c> is <c>g x (f)</c>. This
    /// method iterates, because recursion over an unlimited number of stages could overflow the stack.</summary>
    /// <remarks>A stage's error is deferred until the next stage, which may short-circuit, reads its input.</remarks>
    private T EvaluatePipeline(CallNode last, T dot)
    {
        var stages = new Stack<CallNode>();
        for (var stage = last; stage is not null; stage = stage.Arguments.LastOrDefault() as CallNode)
            stages.Push(stage);
        CallNode? previous = null;
        TemplateException? error = null;
        var value = dot;
        T Result() => error is null ? value : throw error;
        T Argument(TemplateNode node) => ReferenceEquals(node, previous) ? Result() : Evaluate(node, dot);

        foreach (var stage in stages)
        {
            try
            {
                (value, error) = (data.Call(stage, Argument), null);
            }
            catch (TemplateException e)
            {
                error = e;
            }
            previous = stage;
        }
        return Result();
    }
}
