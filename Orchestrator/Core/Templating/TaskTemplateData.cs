using System.Collections.Frozen;
using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Core.Templating;

/// <summary>
/// The fields and functions of templates in specs, secrets and configs. A value is a string, a bool or the label map.
/// A manager must accept only what released agents can expand: additions need an <see cref="AgentCapabilities"/> flag.
/// </summary>
internal sealed class TaskTemplateData(TemplateContext context) : ITemplateData<object>
{
    private const string Labels = ".Service.Labels";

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

    public object Root => context;

    /// <summary>Agents without <see cref="AgentCapabilities.Pods"/> do not know this field.</summary>
    public static bool IsPodField(TemplateNode node) =>
        node is FieldNode { Path: ["Task", "Ordinal" or "IP"] or ["Node", "IP"] or ["Service", "Namespace"] };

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

    public object Constant(ConstantNode constant) => constant.Value;

    public object Field(object target, FieldNode field) => LabelName(field) is { } name
        ? context.ServiceLabels.GetValueOrDefault(name)
            ?? throw new TemplateException($"the service has no label \"{name}\"", field.Position)
        : Fields[PathOf(field)](context);

    public object Call(CallNode call, Func<TemplateNode, object> evaluate)
    {
        string Text(int index) => ToText(evaluate(call.Arguments[index]));
        var rest = Enumerable.Range(1, call.Arguments.Length - 1).Select(Text);

        return call.Function switch
        {
            // A missing label or variable is empty here, as in Docker.
            "index" => context.ServiceLabels.GetValueOrDefault(Text(1), ""),
            "env" => context.Lookups?.Variable(Text(0)) ?? "",
            "secret" => TaskFile(call, Text(0), context.Lookups?.Secret),
            "config" => TaskFile(call, Text(0), context.Lookups?.Config),
            "join" => string.Join(Text(0), rest),
            "eq" => rest.Contains(Text(0), StringComparer.Ordinal),
            "ne" => Text(0) != Text(1),
            "not" => !IsTrue(evaluate(call.Arguments[0])),
            "and" or "or" => call.Arguments.SkipLast(1).Select(evaluate)
                .FirstOrDefault(value => IsTrue(value) == (call.Function == "or")) ?? evaluate(call.Arguments[^1]),
            _ => throw new UnreachableException(),
        };
    }

    /// <summary>The portable syntax has no <c>range</c>.</summary>
    public IEnumerable<(object Key, object Value)> Entries(object value) => throw new UnreachableException();

    public bool IsTrue(object value) =>
        value is true or string { Length: > 0 } or ImmutableSortedDictionary<string, string> { IsEmpty: false };

    public string ToText(object value) => value switch
    {
        bool flag => flag ? "true" : "false",
        ImmutableSortedDictionary<string, string> map =>
            $"map[{string.Join(' ', map.Select(pair => $"{pair.Key}:{pair.Value}"))}]",
        _ => (string?)value ?? "",
    };

    private static string TaskFile(CallNode call, string target, Func<string, string?>? read) =>
        read?.Invoke(target) ?? throw new TemplateException(
            $"the service has no {call.Function} with the target \"{target}\"", call.Position);

    private static string PathOf(FieldNode field) => "." + string.Join('.', field.Path);

    private static string? LabelName(FieldNode field) => field.Path is ["Service", "Labels", var name] ? name : null;

    private static bool IsMap(TemplateNode node) => node is FieldNode { Path: ["Service", "Labels"] };

    private static string? FieldProblem(FieldNode field)
    {
        var path = PathOf(field);
        if (Fields.ContainsKey(path) || LabelName(field) is not null)
            return null;
        var known = Fields.Keys.Order(StringComparer.Ordinal).ToList();
        var below = known.FindAll(name => name.StartsWith(path + ".", StringComparison.Ordinal));
        return $"\"{path}\" is not a template field: use {string.Join(", ", below.Count > 0 ? below : known)}";
    }

    private static string? CallProblem(string function, ImmutableArray<TemplateNode> arguments, bool isFile)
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
                + (isFile ? ", env, secret or config" : ""),
        };
    }
}
