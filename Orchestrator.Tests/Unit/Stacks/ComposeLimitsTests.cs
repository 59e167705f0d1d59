using System.Text;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Any input quickly yields a plan or a <see cref="ComposeException"/>.</summary>
public sealed class ComposeLimitsTests
{
    private const string Sample = """
        x-common: &common
          restart: always
          environment: { A: "1", B: ${B:-two} }
        services:
          web:
            <<: *common
            image: nginx:${TAG:-1}
            ports: ["8080:80", { target: 443, published: 8443, mode: host }]
            volumes: [data:/data, "./x:/x:ro"]
            extends: { service: base }
            deploy: { replicas: 2, resources: { limits: { cpus: "0.5", memory: 64m } } }
          base:
            image: 'busybox'
            command: sh -c "echo hi"
            env_file: .env
            depends_on: [web]
        volumes:
          data: !override { driver: local }
        include:
          - other.yml
        """;

    private static readonly string[] Pieces =
    [
        "services:", "image:", "&a ", "*a", "<<: *a", "${", "}", "$", "${A:-", "- ", "  ", "\n", "\n  ", "\n    ", ": ", "[", "]", "{", "}",
        "\"", "'", "#", "!reset ", "!override", "|", ">", "?", "%", "@", "\t", "\r\n", "---\n", "...", "null", "~", "0", "-1", "99999999999999999999",
        "é", "\u2028", "ports:", "extends:", "include:", "deploy:", "volumes:", "x-a:", ",", "\\", "\ud83d\ude00", "\u0085", "\ufeff",
        "!!str ", "!", "\\0", "*", "&", "%TAG ! x\n", "::", "`", "{{", "~/", "1-9",
    ];

    [Test]
    public void Damaged_files_give_a_plan_or_problems([Range(0, 19)] int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 100; round++)
        {
            var text = new StringBuilder(random.Next(4) == 0 ? "" : Sample);
            for (var change = random.Next(1, 12); change > 0; change--)
            {
                var at = random.Next(text.Length + 1);
                if (random.Next(3) == 0)
                    text.Remove(at, Math.Min(random.Next(1, 20), text.Length - at));
                else
                    text.Insert(at, Pieces[random.Next(Pieces.Length)]);
            }
            var file = text.ToString();
            Assert.That(() => ProblemsOf(file), Throws.Nothing, file);
        }
    }

    [Test]
    public void Anchors_of_anchors_do_not_fill_the_memory()
    {
        var text = new StringBuilder("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
        for (var i = 1; i < 40; i++)
            text.Append('a').Append(i).Append(": &a").Append(i).Append(" [")
                .AppendJoin(", ", Enumerable.Repeat($"*a{i - 1}", 10)).Append("]\n");
        Assert.That(ProblemsOf(text.ToString()), Has.Some.Contains("larger than 8 MB"));
    }

    [Test]
    public void Variables_of_variables_do_not_fill_the_memory()
    {
        var text = "services: { web: { image: nginx, user: \"" + string.Concat(Enumerable.Repeat("$BIG", 100_000)) + "\" } }";
        Assert.That(ProblemsOf(text, new string('x', 100_000)), Has.Some.Contains("longer than 1000000 characters"));
    }

    [TestCase("[", "]", "nested more than 64")]
    [TestCase("{a: ", "}", "nested more than 64")]
    [TestCase("${A:-", "}", "more than 16 variables are nested")]
    public void Deep_nesting_is_refused(string open, string close, string problem)
    {
        var deep = string.Concat(Enumerable.Repeat(open, 10_000)) + string.Concat(Enumerable.Repeat(close, 10_000));
        Assert.That(ProblemsOf("services: " + deep), Has.Some.Contains(problem));
    }

    [TestCase("include: [compose.yml]\nservices: {}", "includes itself")]
    [TestCase("services: { a: { extends: b }, b: { extends: a } }", "extends itself")]
    [TestCase("services: { a: { image: x, depends_on: [b] }, b: { image: x, depends_on: [a] } }", "depends on itself")]
    [TestCase("services: { a: &a { image: x, deploy: *a } }", "before anchor &a is fully defined")]
    public void Compose_cycles_are_detected(string text, string problem) =>
        Assert.That(ProblemsOf(text), Has.Some.Contains(problem));

    [Test]
    public void Includes_nest_32_files_deep()
    {
        Assert.That(PlanOf(32).Services, Has.Exactly(1).Items);
        var error = Assert.Throws<ComposeException>(() => PlanOf(33))!;
        Assert.That(error.Problems.Single().Text, Does.Contain("more than 32 files"));

        static StackPlan PlanOf(int depth) => StackPlanner.Plan(new ComposeInput
        {
            Name = "s", Files = ["1"], Folder = "/f", Home = "/h", Variable = _ => null,
            ReadFile = path => int.TryParse(Path.GetFileName(path), out var level)
                ? Encoding.UTF8.GetBytes(level < depth ? $"include: [./{level + 1}]" : "services: { a: { image: x } }")
                : null,
        });
    }

    [Test]
    public void An_oversized_Compose_file_is_rejected() =>
        Assert.That(ProblemsOf(new string('#', 1_000_001)), Has.Some.Contains("the limit is 1000000 bytes"));

    [Test]
    public void Files_with_a_BOM_and_CRLF_are_read()
    {
        const string text = "services:\r\n  web:\r\n    image: nginx\r\n";
        foreach (var encoding in new Encoding[] { new UTF8Encoding(true), Encoding.Unicode, Encoding.BigEndianUnicode })
            Assert.That(Plan([.. encoding.GetPreamble(), .. encoding.GetBytes(text)], "").Services.Single().Key, Is.EqualTo("web"));
    }

    private static string[] ProblemsOf(string text, string big = "")
    {
        try
        {
            return [.. Plan(Encoding.UTF8.GetBytes(text), big).Warnings.Select(problem => problem.Text)];
        }
        catch (ComposeException e)
        {
            return [.. e.Problems.Select(problem => problem.Text)];
        }
    }

    private static StackPlan Plan(byte[] content, string big) => StackPlanner.Plan(new ComposeInput
    {
        Name = "s",
        Files = ["compose.yml"],
        Folder = "/f",
        Home = "/h",
        Variable = name => name == "BIG" ? big : null,
        ReadFile = path => path == "/f/compose.yml" ? content : null,
    });
}
