using System.Text;

namespace Orchestrator.Core.Primitives.Templates;

/// <summary>Executes a parsed template. An instance holds the state of one execution.</summary>
public sealed class TemplateEvaluator<T>(ITemplateData<T> data)
{
    private readonly StringBuilder _output = new();

    /// <summary>A variable outlives its block, unless it shadows another: a <c>--format</c> may rely on that.</summary>
    private readonly Dictionary<string, T> _variables = new(StringComparer.Ordinal) { [""] = data.Root };

    private readonly Stack<(string Name, T Value)> _shadowed = new();

    /// <exception cref="TemplateException">a field, a variable or a call cannot be evaluated</exception>
    public string Render(ImmutableArray<TemplateNode> nodes)
    {
        Write(nodes, data.Root);
        return _output.ToString();
    }

    private void Write(ImmutableArray<TemplateNode> nodes, T dot)
    {
        var outer = _shadowed.Count;
        foreach (var node in nodes)
        {
            switch (node)
            {
                case BlockNode block:
                    WriteBlock(block, dot);
                    break;
                case AssignmentNode { Declares: true } declaration:
                    Declare(declaration.Name, Evaluate(declaration.Value, dot));
                    break;
                case AssignmentNode assignment:
                    _variables[assignment.Name] = Evaluate(assignment.Value, dot);
                    break;
                case ExpressionNode expression:
                    _output.Append(data.ToText(Evaluate(expression, dot)));
                    break;
            }
        }
        EndScope(outer);
    }

    private void WriteBlock(BlockNode block, T dot)
    {
        var (outer, value) = (_shadowed.Count, Evaluate(block.Condition, dot));
        foreach (var name in block.Variables)
            Declare(name, value);
        if (!data.IsTrue(value))
            Write(block.Else, dot);
        else if (block.Keyword == "range")
            WriteRange(block, value);
        else
            Write(block.Then, block.Keyword == "with" ? value : dot);
        EndScope(outer);
    }

    private void WriteRange(BlockNode block, T collection)
    {
        foreach (var (key, element) in data.Entries(collection, block.Position))
        {
            if (block.Variables is [.., var elementName])
                _variables[elementName] = element;
            if (block.Variables is [var keyName, _])
                _variables[keyName] = key;
            Write(block.Then, element);
        }
    }

    private void Declare(string name, T value)
    {
        if (_variables.TryGetValue(name, out var outer))
            _shadowed.Push((name, outer));
        _variables[name] = value;
    }

    /// <param name="shadowed">how many variables were shadowed when the scope began</param>
    private void EndScope(int shadowed)
    {
        while (_shadowed.Count > shadowed)
        {
            var (name, value) = _shadowed.Pop();
            _variables[name] = value;
        }
    }

    private T Evaluate(ExpressionNode node, T dot) => node switch
    {
        ConstantNode constant => data.Constant(constant),
        VariableNode variable => _variables.TryGetValue(variable.Name, out var value)
            ? value
            : throw new TemplateException($"unknown variable ${variable.Name}", node.Position),
        FieldNode field => data.Field(field.Target is null ? dot : Evaluate(field.Target, dot), field),
        CallNode call => EvaluatePipeline(call, dot),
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
        T Argument(ExpressionNode node) => ReferenceEquals(node, previous) ? Result() : Evaluate(node, dot);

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
