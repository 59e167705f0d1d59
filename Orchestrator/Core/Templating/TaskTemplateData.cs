using System.Collections.Frozen;
using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives.Templates;
using LabelMap = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Orchestrator.Core.Templating;

/// <summary>
/// The fields and functions of templates in specs, secrets and configs. A value is a string, a bool, a decimal, the
/// label map or a <see cref="FieldGroup"/>.
/// </summary>
internal sealed class TaskTemplateData(TemplateContext context) : ITemplateData<object>
{
    private const string Labels = ".Service.Labels";

    /// <summary>Variables and loops can multiply the work. It is counted in characters that are read or written.
    /// </summary>
    private const long MaxWork = 16 << 20;

    private const int WorkPerStep = 16;

    private static readonly FrozenDictionary<string, Func<TemplateContext, object>> Fields =
        new Dictionary<string, Func<TemplateContext, object>>
        {
            [".Service.ID"] = task => task.ServiceId.Value,
            [".Service.Name"] = task => task.ServiceName,
            [".Service.Namespace"] = task => Namespaces.FromStored(task.Namespace),
            [Labels] = task => task.ServiceLabels,
            [".Node.ID"] = task => task.NodeId.Value,
            [".Node.Hostname"] = task => task.Hostname,
            [".Node.IP"] = task => task.NodeAddress,
            [".Node.Platform.OS"] = task => task.Platform.Os,
            [".Node.Platform.Architecture"] = task => task.Platform.Architecture,
            [".Task.ID"] = task => task.TaskId.Value,
            [".Task.Name"] = task => task.TaskName,
            [".Task.Slot"] = task => task.Slot == 0 ? "" : task.Slot.ToString(CultureInfo.InvariantCulture),
            [".Task.Ordinal"] = task => Math.Max(task.Slot - 1, 0).ToString(CultureInfo.InvariantCulture),
            [".Task.IP"] = task => task.TaskAddress.Length > 0 ? task.TaskAddress : task.NodeAddress,
        }.ToFrozenDictionary(StringComparer.Ordinal);

    private long _work;

    public object Root => new FieldGroup("", 0);

    /// <param name="isFile">the template is a secret or config, which has more functions</param>
    /// <exception cref="TemplateException">the field or function is unknown, or the arguments do not fit</exception>
    public static void Check(TemplateNode node, bool isFile)
    {
        var problem = node switch
        {
            FieldNode field => FieldProblem(field),
            CallNode call => CallProblem(call.Function, call.Arguments, isFile),
            _ => null,
        };
        if (problem is not null)
            throw new TemplateException(problem, node.Position);
    }

    /// <summary>Like <see cref="Check"/>, for <see cref="TemplateSyntax.File"/>.</summary>
    public static void CheckExtended(TemplateNode node)
    {
        switch (node)
        {
            case CallNode call when GoFunctions.Has(call.Function):
                if (GoFunctions.ProblemOf(call.Function, call.Arguments.Length) is { } problem)
                    throw new TemplateException(problem, call.Position);
                break;
            case CallNode { Function: "index", Arguments.Length: 2 }: // a variable or the dot may hold the labels
            case FieldNode field when IsGroup(PathOf(field)):
                break;
            default:
                Check(node, isFile: true);
                break;
        }
    }

    public object Constant(ConstantNode constant)
    {
        Charge(0);
        return constant.Value;
    }

    public object Field(object target, FieldNode field)
    {
        Charge(0);
        return field.Path.Aggregate(target, (value, name) => value switch
        {
            LabelMap map => map.GetValueOrDefault(name)
                ?? throw new TemplateException($"the service has no label \"{name}\"", field.Position),
            FieldGroup group => MemberAt($"{group.Path}.{name}", field.Position),
            _ => throw new TemplateException($"this value has no field \"{name}\"", field.Position),
        });
    }

    public object Call(CallNode call, Func<ExpressionNode, object> evaluate)
    {
        Charge(0);
        if (GoFunctions.Has(call.Function))
            return new GoFunctions(call, [.. call.Arguments.Select(evaluate)], ToText).Invoke();
        string Text(int index) => ToText(evaluate(call.Arguments[index]));
        var rest = Enumerable.Range(1, call.Arguments.Length - 1).Select(Text);

        return call.Function switch
        {
            // A missing label or variable is empty here, as in Docker.
            "index" => AsLabels(evaluate(call.Arguments[0]), "index", call.Position).GetValueOrDefault(Text(1), ""),
            "env" => context.Lookups?.Variable(Text(0)) ?? "",
            "secret" => TaskFile(call, Text(0), context.Lookups?.Secret),
            "config" => TaskFile(call, Text(0), context.Lookups?.Config),
            "join" => Join(Text(0), [.. rest]),
            "eq" => rest.Contains(Text(0), StringComparer.Ordinal),
            "ne" => Text(0) != Text(1),
            "not" => !IsTrue(evaluate(call.Arguments[0])),
            "and" or "or" => call.Arguments.SkipLast(1).Select(evaluate)
                .FirstOrDefault(value => IsTrue(value) == (call.Function == "or")) ?? evaluate(call.Arguments[^1]),
            _ => throw new UnreachableException(),
        };
    }

    public IEnumerable<(object Key, object Value)> Entries(object value, int position)
    {
        foreach (var (name, text) in AsLabels(value, "range", position))
        {
            Charge(0);
            yield return (name, text);
        }
    }

    public bool IsTrue(object value) =>
        value is true or string { Length: > 0 } or (decimal and not 0m) or LabelMap { IsEmpty: false } or FieldGroup;

    public string ToText(object value)
    {
        var text = value switch
        {
            bool flag => flag ? "true" : "false",
            decimal number => number.ToString(CultureInfo.InvariantCulture),
            LabelMap map => $"map[{string.Join(' ', map.Select(pair => $"{pair.Key}:{pair.Value}"))}]",
            FieldGroup group => throw new TemplateException(UnknownField(group.Path), group.Position),
            _ => (string?)value ?? "",
        };
        Charge(text.Length);
        return text;
    }

    private void Charge(long characters)
    {
        _work += WorkPerStep + characters;
        if (_work > MaxWork)
            throw new TemplateException("the template takes too much work: use fewer loops or shorter values", 0);
    }

    private string Join(string separator, string[] parts)
    {
        Charge((long)separator.Length * parts.Length);
        return string.Join(separator, parts);
    }

    private object MemberAt(string path, int position)
    {
        if (Fields.TryGetValue(path, out var read))
            return read(context);
        return IsGroup(path)
            ? new FieldGroup(path, position)
            : throw new TemplateException(UnknownField(path), position);
    }

    private static LabelMap AsLabels(object value, string user, int position) =>
        value as LabelMap ?? throw new TemplateException($"{user} takes the labels: .Service.Labels", position);

    private static string TaskFile(CallNode call, string target, Func<string, string?>? read) =>
        read?.Invoke(target) ?? throw new TemplateException(
            $"the service has no {call.Function} with the target \"{target}\"", call.Position);

    private static string PathOf(FieldNode field) => string.Concat(field.Path.Select(name => "." + name));

    private static bool IsMap(TemplateNode node) => node is FieldNode { Path: ["Service", "Labels"] };

    private static bool IsGroup(string path) => FieldsBelow(path).Any();

    private static IEnumerable<string> FieldsBelow(string path) =>
        Fields.Keys.Where(name => name.StartsWith(path + ".", StringComparison.Ordinal));

    private static string? FieldProblem(FieldNode field) =>
        Fields.ContainsKey(PathOf(field)) || field.Path is ["Service", "Labels", _]
            ? null
            : UnknownField(PathOf(field));

    private static string UnknownField(string path)
    {
        var known = FieldsBelow(IsGroup(path) ? path : "").Order(StringComparer.Ordinal);
        return $"\"{(path.Length == 0 ? "." : path)}\" is not a template field: use {string.Join(", ", known)}";
    }

    private static string? CallProblem(string function, ImmutableArray<ExpressionNode> arguments, bool isFile)
    {
        var (count, hasMap) = (arguments.Length, arguments.Any(IsMap));
        return function switch
        {
            "index" => arguments is [var map, var key] && IsMap(map) && !IsMap(key) ? null
                : "index takes the labels and a name: index .Service.Labels \"name\"",
            "join" => count > 0 && !hasMap ? null
                : "join takes a separator and strings: join \"-\" .Service.Name .Task.Slot",
            "eq" or "ne" => (function == "eq" ? count >= 2 : count == 2) && !hasMap ? null
                : $"{function} compares two strings: {function} .Task.Slot \"1\"",
            "not" => count == 1 ? null : "not takes one argument: not \"name\"",
            "and" or "or" when count > 0 => null,
            "env" or "secret" or "config" when isFile => count == 1 && !hasMap ? null
                : $"{function} takes one name: {function} \"name\"",
            _ => $"\"{function}\" is not a supported template function: use index, join, eq, ne, and, or, not"
                + (isFile ? $", {GoFunctions.Names}, env, secret or config" : ""),
        };
    }

    /// <summary>A value that only has fields, such as <c>.Service</c>.</summary>
    /// <param name="Path">empty for the initial dot</param>
    private sealed record FieldGroup(string Path, int Position);
}
