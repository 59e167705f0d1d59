using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Orchestrator.Core.Primitives.Templates;

/// <summary>Executes a parsed template. An instance holds the state of one execution.</summary>
public sealed class TemplateEvaluator<T>(ITemplateData<T> data)
{
    private readonly StringBuilder _output = new();

    /// <summary>The variables in scope. The parser has rejected the use of any other.</summary>
    private ImmutableDictionary<string, StrongBox<T>> _variables =
        ImmutableDictionary<string, StrongBox<T>>.Empty.Add("", new(data.Root));

    /// <exception cref="TemplateException">a field or a call cannot be evaluated</exception>
    public string Render(ImmutableArray<TemplateNode> nodes)
    {
        Write(nodes, data.Root);
        return _output.ToString();
    }

    private void Write(ImmutableArray<TemplateNode> nodes, T dot)
    {
        var outer = _variables;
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
                    _variables[assignment.Name].Value = Evaluate(assignment.Value, dot);
                    break;
                default:
                    _output.Append(data.ToText(Evaluate(node, dot)));
                    break;
            }
        }
        _variables = outer;
    }

    private void WriteBlock(BlockNode block, T dot)
    {
        var (outer, value) = (_variables, Evaluate(block.Condition, dot));
        foreach (var name in block.Variables)
            Declare(name, value);
        if (!data.IsTrue(value))
            Write(block.Else, dot);
        else if (block.Keyword == "range")
            WriteRange(block, value);
        else
            Write(block.Then, block.Keyword == "with" ? value : dot);
        _variables = outer;
    }

    private void WriteRange(BlockNode block, T collection)
    {
        foreach (var (key, element) in data.Entries(collection, block.Position))
        {
            if (block.Variables is [.., var elementName])
                Declare(elementName, element);
            if (block.Variables is [var keyName, _])
                Declare(keyName, key);
            Write(block.Then, element);
        }
    }

    private void Declare(string name, T value) => _variables = _variables.SetItem(name, new(value));

    private T Evaluate(TemplateNode node, T dot) => node switch
    {
        ConstantNode constant => data.Constant(constant),
        VariableNode variable => _variables[variable.Name].Value!,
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
