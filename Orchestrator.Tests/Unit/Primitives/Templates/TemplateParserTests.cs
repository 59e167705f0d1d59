using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;

namespace Orchestrator.Tests.Unit.Primitives.Templates;

[TestFixture]
internal sealed class TemplateParserTests
{
    private const int Samples = 3000;

    private static readonly string[] Operands =
        [".Task.Slot", ".Service.Labels", ".Service.Labels.a", "\"a\"", "\"\"", "\"0\"", ".", "$", "$v", "1", "true"];

    private static readonly string[] Functions = ["eq", "ne", "not", "and", "or", "index", "join", "env", "len", "printf", "slice", "lt"];

    private static readonly string[] Blocks = ["if", "if", "with", "range", "range $k, $v :=", "with $v :="];

    private static readonly string[] Noise =
        ["{{", "}}", "{{end}}", "{{else}}", "(", ")", "|", "\"", "`", "\\", "/*", " -", ".", ":=", "\n"];

    private static readonly TemplateContext Context = new() { Slot = 1, ServiceLabels = StringMap.Empty.Add("a", "b") };

    [Test]
    public void A_generated_template_is_rendered_or_rejected_with_a_position([Values] bool isFile)
    {
        var random = new Random(1);
        var data = JsonNode.Parse("""{"Task":{"Slot":"1"},"Service":{"Labels":{"a":"b"}}}""");
        var rendered = 0;
        for (var i = 0; i < Samples; i++)
        {
            var text = Template(random, depth: 2);
            if (random.Next(3) == 0)
                text = text.Insert(random.Next(text.Length + 1), Pick(random, Noise));
            try
            {
                _ = isFile
                    ? TemplateExpander.ExpandFile(text, Context)
                    : TextTemplate.Parse(text).Render(data, TemplateSchema.Open);
                rendered++;
            }
            catch (TemplateException e)
            {
                Assert.That(e.Position, Is.InRange(0, text.Length), text);
            }
        }
        Assert.That(rendered, Is.InRange(Samples / 10, Samples * 9 / 10), "the generator must cover both outcomes");
    }

    [TestCase("{{range .Service.Labels}}x{{end}}")]
    [TestCase("{{with .Task.Slot}}x{{end}}")]
    [TestCase("{{if .Task.Slot}}x{{else with .Task.ID}}y{{end}}")]
    [TestCase("{{if .Task.Slot}}x{{end if}}")]
    [TestCase("{{$.Task.Slot}}")]
    [TestCase("{{eq .Task.Slot 1}}")]
    [TestCase("{{not true}}")]
    [TestCase("{{(.Service.Labels).a}}")]
    [TestCase("{{.Task.Slot | (join \"-\")}}")]
    [TestCase("{{upper .Task.Name}}")]
    public void Syntax_that_released_agents_lack_is_accepted_in_formats_but_not_in_specs(string text)
    {
        Assert.That(() => TextTemplate.Parse(text), Throws.Nothing);
        Assert.That(TemplateExpander.Validate(text), Is.Not.Null);
    }

    [TestCase("{{range $v := .List}}{{end}}{{$v}}", "2")]
    [TestCase("{{if false}}{{$v}}{{end}}", "")]
    public void A_format_may_use_a_variable_outside_its_block(string text, string expected) => Assert.That(
        TextTemplate.Parse(text).Render(JsonNode.Parse("""{"List":[1,2]}"""), TemplateSchema.Open), Is.EqualTo(expected));

    [TestCase(TemplateSyntax.Portable, 200, 16)]
    [TestCase(TemplateSyntax.Format, 32, 32)]
    public void Nesting_is_limited(TemplateSyntax syntax, int blocks, int parentheses)
    {
        void Parse(int ifs, int groups) => TemplateParser.Parse(
            Repeat("{{if .A}}", ifs) + "{{" + Repeat("(", groups) + ".A" + Repeat(")", groups) + "}}"
                + Repeat("{{end}}", ifs), syntax, _ => { });

        Assert.That(() => Parse(blocks, parentheses), Throws.Nothing);
        Assert.That(() => Parse(blocks + 1, parentheses), Throws.TypeOf<TemplateException>());
        Assert.That(() => Parse(blocks, parentheses + 1), Throws.TypeOf<TemplateException>());
    }

    [TestCase("{{or \"x\" .Service.Labels.absent}}", "x")]
    [TestCase("{{.Service.Labels.absent | and \"\"}}", "")]
    [TestCase("{{eq \"x\" \"x\" .Service.Labels.absent}}", "true")]
    [TestCase("{{if and \"0\" \"false\"}}x{{end}}", "x")]
    public void Spec_conditions_short_circuit_and_treat_any_nonempty_string_as_true(string text, string expected) =>
        Assert.That(TemplateExpander.Expand(text, Context), Is.EqualTo(expected));

    [Test]
    public void A_long_pipeline_does_not_overflow_the_stack() => Assert.That(
        TemplateExpander.Expand("{{.Task.Slot" + Repeat("|not", 100_000) + "}}", Context), Is.EqualTo("true"));

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    private static string Pick(Random random, string[] choices) => choices[random.Next(choices.Length)];

    private static string Template(Random random, int depth) => random.Next(depth > 0 ? 5 : 2) switch
    {
        0 => "text ",
        1 or 2 => "{{" + Expression(random, depth: 2) + "}}",
        3 => Template(random, depth - 1) + Template(random, depth - 1),
        _ => "{{" + Pick(random, Blocks) + " " + Expression(random, depth: 1) + "}}" + Template(random, depth - 1)
            + "{{else}}" + Template(random, depth - 1) + "{{end}}",
    };

    private static string Expression(Random random, int depth) => random.Next(depth > 0 ? 4 : 1) switch
    {
        0 => Pick(random, Operands),
        1 => $"{Expression(random, depth - 1)} | {Pick(random, Functions)}",
        _ => Pick(random, Functions)
            + string.Concat(Enumerable.Range(0, random.Next(4)).Select(_ => $" ({Expression(random, depth - 1)})")),
    };
}
