using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;

namespace Orchestrator.Tests.Unit.Templating;

internal sealed class FileTemplateTests
{
    private static readonly TemplateContext Context = new()
    {
        ServiceName = "web",
        ServiceLabels = StringMap.Empty.Add("b", "2").Add("a", "1"),
        Slot = 3,
        Lookups = new() { Variable = _ => "p@ss w/é~\"\n\u0001", Secret = _ => "hidden", Config = _ => null },
    };

    [TestCase("{{range $k, $v := .Service.Labels}}{{$k}}={{$v}}/{{$.Task.Slot}};{{end}}", "a=1/3;b=2/3;")]
    [TestCase("{{range .Service.Labels}}{{.}}{{else}}none{{end}}", "12")]
    [TestCase("{{with .Service}}{{.Name}} {{.Labels.a}} {{index .Labels \"b\"}}{{end}}", "web 1 2")]
    [TestCase("{{with index .Service.Labels \"c\"}}{{.}}{{else}}{{.Task.Slot}}{{end}}", "3")]
    [TestCase("{{$v := \"a\"}}{{if true}}{{$v := \"b\"}}{{$v}}{{end}}{{$v}}", "ba")]
    [TestCase("{{$all := \"\"}}{{range .Service.Labels}}{{$all = print $all .}}{{end}}{{$all}}", "12")]
    [TestCase("{{with $name := .Service.Name}}{{$name}}{{end}}{{if $n := 0}}x{{else}}{{$n}}{{end}}", "web0")]
    [TestCase("{{env \"V\" | printf \"%q\"}}", "\"p@ss w/é~\\\"\\n\\x01\"")]
    [TestCase("{{env \"V\" | urlquery}}", "p%40ss+w%2F%C3%A9~%22%0A%01")]
    [TestCase("{{printf \"%s|%5s|%-5s|%02s|%.2s|%%\" \"a\" \"b\" \"c\" .Task.Slot .Service.Name}}", "a|    b|c    |03|we|%")]
    [TestCase("{{printf \"%d %04d %v %t %x\" (len .Service.Labels) -7 .Service.Labels true \"é\"}}", "2 -007 map[a:1 b:2] true c3a9")]
    [TestCase("{{print \"a\" 1 2 \"b\"}}|{{println \"a\" \"b\"}}", "a1 2b|a b\n")]
    [TestCase("{{len \"é\"}} {{slice \"abcd\" 1 3}} {{slice \"abcd\" 2}}", "2 bc cd")]
    [TestCase("{{lt 9 10}} {{lt \"9\" \"10\"}} {{ge (len \"ab\") 2}} {{gt 1 1}} {{le 1 1}}", "true false true false true")]
    [TestCase("{{lt \"～\" \"😀\"}} {{printf \"%.2x|%.1s|%2s\" \"abc\" \"😀a\" \"😀\"}}", "true 6162|😀| 😀")]
    [TestCase("{{$b := slice \"hé\" 0 2}}{{len $b}} {{printf \"%x %q\" $b $b}} {{urlquery $b}}", "2 68c3 \"h\\xc3\" h%C3")]
    public void A_file_expands_as_in_Swarm_mode(string text, string expected)
    {
        Assert.That(TemplateExpander.Validate(text, isFile: true), Is.Null);
        Assert.That(TemplateExpander.ExpandFile(text, Context), Is.EqualTo(expected));
        Assert.That(TemplateExpander.Validate(text), Is.Not.Null, "a spec");
    }

    [TestCase("{{$v := 1}}{{.Service.Nam}}", "is not a template field")]
    [TestCase("{{with .Task}}{{else}}{{.Slot}}{{end}}", "is not a template field")]
    [TestCase("{{if true}}{{$v := 1}}{{end}}{{$v}}", "unknown variable $v")]
    [TestCase("{{$v = 1}}", "unknown variable $v")]
    [TestCase("{{printf \"\\x41\"}}", "is not a valid escape")]
    [TestCase("{{0755}}", "is not a decimal integer")]
    [TestCase("{{0x1f}}", "is not a decimal integer")]
    [TestCase("{{1.50}}", "is not a decimal integer")]
    [TestCase("{{len}}", "len takes one argument")]
    [TestCase("{{range .Service.Labels}}{{break}}{{end}}", "\"break\" is not a supported template function")]
    public void A_mistake_is_found_when_the_file_is_created(string text, string problem) =>
        Assert.That(TemplateExpander.Validate(text, isFile: true), Does.Contain(problem));

    [TestCase("{{printf \"%d\" (secret \"s\")}}", "%d")]
    [TestCase("{{printf (print \"%\" (secret \"s\")) 1}}", "printf supports")]
    [TestCase("{{printf \"%s %s\" (secret \"s\")}}", "fewer arguments")]
    [TestCase("{{printf \"\" (secret \"s\")}}", "more arguments")]
    [TestCase("{{range secret \"s\"}}{{end}}", "range takes the labels")]
    [TestCase("{{with secret \"s\"}}{{.Name}}{{end}}", "has no field")]
    [TestCase("{{slice (secret \"s\") 2 99}}", "out of range")]
    [TestCase("{{lt (secret \"s\") 1}}", "two strings or two numbers")]
    public void A_wrong_value_fails_the_expansion_without_revealing_a_secret(string text, string problem) => Assert.That(
        () => TemplateExpander.ExpandFile(text, Context),
        Throws.TypeOf<TemplateException>().With.Message.Contains(problem).And.Message.Not.Contains("hidden"));

    [TestCase("{{$v = print $v $v}}", "")]
    [TestCase("{{range $.Service.Labels}}", "{{end}}")]
    public void Exponential_work_is_refused(string start, string end) => Assert.That(
        () => TemplateExpander.ExpandFile(
            "{{$v := \"text\"}}" + string.Concat(Enumerable.Repeat(start, 32).Concat(Enumerable.Repeat(end, 32))), Context),
        Throws.TypeOf<TemplateException>().With.Message.Contains("too much work"));
}
