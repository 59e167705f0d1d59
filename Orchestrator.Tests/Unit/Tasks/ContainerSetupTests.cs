using System.Text;
using Orchestrator.Core.Security;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class ContainerSetupTests
{
    private static readonly ContainerSpec Plain = new() { Image = "web:1" };

    [TestCase("$(A)-$(B)", "1-$(A)")]
    [TestCase("$(UNKNOWN) $() $A ${A} $", "$(UNKNOWN) $() $A ${A} $")]
    [TestCase("$$(A) $$$(A) $$$$ $$", "$(A) $1 $$ $")]
    [TestCase("$(A $$", "$(A $")]
    [TestCase("$(A$(A))", "$(A$(A))")]
    [TestCase("[$(EMPTY)$(UNSET)]", "[$(UNSET)]")]
    public void Variables_expand_as_in_kubernetes(string text, string expected)
    {
        var spec = Plain with { Env = ["B=$(A)", "A=1", "EMPTY=", "UNSET", $"C={text}"], Command = ["run", text], Args = [text] };
        var result = Apply(spec, "expand-variables=true");
        Assert.That(new[] { result.Env[^1][2..], result.Command[1], result.Args[0] }, Is.All.EqualTo(expected));
        Assert.That((result.Env[3], result.Labels.Count), Is.EqualTo(("UNSET", 0)));
        Assert.That(Apply(spec), Is.SameAs(spec));
    }

    [Test]
    public void Escaping_every_dollar_sign_keeps_any_text()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var text = new string(random.GetItems("$()Aä ".AsSpan(), random.Next(12)));
            var spec = Plain with { Env = ["A=x"], Args = [text.Replace("$", "$$", StringComparison.Ordinal), text] };
            Assert.That(Apply(spec, "expand-variables=true").Args[0], Is.EqualTo(text));
        }
    }

    [TestCase("")]
    [TestCase("pä$$ $(HOST) {{.Task.ID}}\r\n\n")]
    public void A_secret_is_passed_unchanged_and_hides_what_expands_it(string value)
    {
        var spec = Plain with
        {
            Secrets = [Variable("secret", "PASSWORD")], Configs = [Variable("config", "HOST")],
            Env = ["URL=db://$(PASSWORD)@$(HOST)", "COPY=$(URL)", "PEER=$(HOST)"], Command = ["run", "$(COPY)"], Args = ["$(PEER)", "-p$(PASSWORD)"],
        };
        var result = Apply(spec, "expand-variables=true", Encoding.UTF8.GetBytes(value));
        Assert.That(string.Join('|', result.Env), Is.EqualTo($"HOST=db|PASSWORD={value}|URL=db://{value}@db|COPY=db://{value}@db|PEER=db"));
        Assert.That(result.Labels[HiddenValues.Label], Is.EqualTo("env:HOST env:PASSWORD env:URL env:COPY command:1 args:1"));
        Assert.That(result.UsesFiles, Is.False);
    }

    [TestCase("hunter2\0", 1, "contains a NUL byte or is not UTF-8")]
    [TestCase("hunter2\u00ff", 1, "contains a NUL byte or is not UTF-8")]
    [TestCase("hunter2!", 16384, "must be smaller than 128 KiB")]
    public void An_unusable_secret_is_named_but_not_shown(string latin1, int times, string problem)
    {
        var data = Encoding.Latin1.GetBytes(string.Concat(Enumerable.Repeat(latin1, times)));
        Assert.That(Rejection(Plain with { Secrets = [Variable("secret", "PASSWORD")] }, data),
            Does.StartWith("secret secret as variable PASSWORD: ").And.Contain(problem).And.Not.Contain("hunter2"));
    }

    [Test]
    public void Expansion_is_bounded()
    {
        ImmutableArray<string> doubling = ["V0=xxxxxxxx", .. Enumerable.Range(1, 60).Select(i => $"V{i}=$(V{i - 1})$(V{i - 1})")];
        Assert.That(Rejection(Plain with { Env = doubling }), Does.StartWith("variable V14: ").And.Contain("128 KiB"));
        Assert.That(Rejection(Plain with { Env = doubling[..14], Args = [.. Enumerable.Repeat("$(V13)", 20)] }), Does.Contain("exceed 1 MiB"));
    }

    [Test]
    public void A_secret_cannot_name_the_program() => Assert.That(
        Rejection(Plain with { Secrets = [Variable("secret", "S")], Command = ["$(S)"] }), Is.EqualTo(ContainerVariables.SecretProgram));

    [Test]
    public void The_file_system_group_joins_the_groups_and_can_read_the_files()
    {
        var file = Variable("secret", "") with { Target = "key", Group = "0", Mode = 0b100_000_000 };
        var result = Apply(Plain with { Groups = ["5"], Secrets = [file, file with { Target = "other", Group = "7" }] }, "fs-group=2000");
        Assert.That(string.Join(' ', result.Groups), Is.EqualTo("5 2000"));
        Assert.That(string.Join(' ', result.Secrets.Select(one => $"{one.Group}:{Convert.ToString(one.Mode, 8)}")), Is.EqualTo("2000:440 7:400"));
    }

    [TestCase("rejected: horse battery", "rejected: <hidden>")]
    [TestCase("\uFFFDse battery is wrong", "<hidden> is wrong")]
    [TestCase("db://staple-staple@host, staple-staple", "<hidden>, <hidden>")]
    [TestCase("two: a second line", "two: <hidden>")]
    [TestCase("yes", "yes")]
    public void Output_shows_no_secret_nor_its_end(string line, string expected)
    {
        var files = new TaskFileStore("");
        var spec = Plain with
        {
            Secrets = [Variable("a", "A"), Variable("b", "") with { Target = "b" }], Configs = [Variable("c", "URL")],
        };
        Assert.Throws<RuntimeException>(() => files.ValuesToRedact(spec, new TemplateContext()));
        files.Apply(new SecretOrConfigSet
        {
            Put =
            [
                new() { Id = new FileId("a"), Data = "horse battery\ra second line"u8.ToArray() },
                new() { Id = new FileId("b"), Data = "staple-staple"u8.ToArray() },
                new() { Id = new FileId("c"), Data = "db://{{secret \"b\"}}@host"u8.ToArray(), IsTemplate = true },
            ],
        });
        Assert.That(OutputRedaction.Redact(line, files.ValuesToRedact(spec, new TemplateContext()), mayBeTruncated: false), Is.EqualTo(expected));
    }

    private static FileReference Variable(string id, string name) => new() { Id = new FileId(id), Name = id, Target = $"swarmnet.env:{name}" };

    private static string Rejection(ContainerSpec spec, byte[]? secret = null)
    {
        var failure = Assert.Throws<RuntimeException>(() => Apply(spec, "expand-variables=true", secret))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        return failure.Message;
    }

    private static ContainerSpec Apply(ContainerSpec spec, string option = "none=", byte[]? secret = null)
    {
        var files = new TaskFileStore("");
        files.Apply(new SecretOrConfigSet
        {
            Put = [new() { Id = new FileId("secret"), Data = secret }, new() { Id = new FileId("config"), Data = "db"u8.ToArray() }],
        });
        var labels = StringMap.Empty.Add("swarmnet." + option.Split('=')[0], option.Split('=')[1]);
        return ContainerSetup.Apply(spec, new TemplateContext { ServiceLabels = labels }, files);
    }
}
