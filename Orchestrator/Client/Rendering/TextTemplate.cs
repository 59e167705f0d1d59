using System.Text.Json.Nodes;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Client.Rendering;

/// <summary>A parsed <c>--format</c> template, which is applied to JSON values.</summary>
public sealed class TextTemplate(ImmutableArray<TemplateNode> nodes)
{
    public static TextTemplate Parse(string template) =>
        new(TemplateParser.Parse(template, TemplateSyntax.Format, TemplateFunctions.Check));

    /// <param name="escape">is applied to each printed value, but not to the template's own text</param>
    /// <exception cref="TemplateException">a field that <paramref name="schema"/> does not have</exception>
    public string Render(JsonNode? value, TemplateSchema schema, Func<string, string>? escape = null) =>
        new TemplateEvaluator<TypedJson>(new JsonData(new(value, schema), escape ?? (text => text))).Render(nodes);

    private readonly record struct TypedJson(JsonNode? Node, TemplateSchema Schema, bool IsLiteral = false);

    private sealed class JsonData(TypedJson root, Func<string, string> escape) : ITemplateData<TypedJson>
    {
        public TypedJson Root => root;

        public TypedJson Constant(ConstantNode constant) => constant.Value switch
        {
            bool flag => Untyped(flag),
            decimal number => Untyped(number),
            var text => Untyped((string)text) with { IsLiteral = true },
        };

        public TypedJson Field(TypedJson target, FieldNode field) => field.Path.Aggregate(target, (value, name) => new(
            value.Node is JsonObject map ? map[name] : null,
            value.Schema.Member(name) ?? throw new TemplateException(Unknown(name, value.Schema), field.Position)));

        /// <summary>Evaluates every argument, so that a misspelled field is reported whatever the data is.</summary>
        public TypedJson Call(CallNode call, Func<ExpressionNode, TypedJson> evaluate) =>
            Untyped(TemplateFunctions.Call(call, [.. call.Arguments.Select(argument => evaluate(argument).Node)]));

        public IEnumerable<(TypedJson Key, TypedJson Value)> Entries(TypedJson value, int position) =>
            TemplateValues.Elements(value.Node).Select((element, i) => (
                value.Node is JsonObject map ? Untyped(map.GetAt(i).Key) : Untyped(i),
                new TypedJson(element, value.Schema.Element ?? TemplateSchema.Open)));

        public bool IsTrue(TypedJson value) => TemplateValues.IsTrue(value.Node);

        public string ToText(TypedJson value) =>
            value.IsLiteral ? TemplateValues.ToText(value.Node) : escape(TemplateValues.ToText(value.Node));

        private static TypedJson Untyped(JsonNode? node) => new(node, TemplateSchema.Open);

        private static string Unknown(string field, TemplateSchema schema)
        {
            if (schema.Element is not null)
                return $"a list has no field \"{field}\": use {{{{range}}}} or {{{{index}}}}";
            var hint = Suggestions.DidYouMean(field, schema.Fields) is { } suggestion ? $"{suggestion} " : "";
            return $"there is no field \"{field}\". {hint}Fields: {string.Join(", ", schema.Fields)}";
        }
    }
}
