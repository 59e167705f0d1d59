using System.Text;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>How <c>stack config</c> merges Compose files.</summary>
public sealed class MergedFilesTests
{
    private static readonly Dictionary<string, string> Files = new()
    {
        ["/shop/compose.yml"] = """
            include: [db/compose.yml]
            services:
              web:
                extends: { file: base/base.yml, service: app }
                configs: [page]
            configs:
              page: { file: page.html }
            """,
        ["/shop/db/compose.yml"] = """
            services:
              db:
                image: postgres
                secrets: [password]
                volumes: [ "./data:/data:ro", "logs:/logs" ]
            secrets:
              password: { file: ./password.txt }
            volumes:
              logs:
            """,
        ["/shop/base/base.yml"] = """
            services:
              app:
                image: nginx
                env_file: [ app.env, { path: more.env } ]
                volumes:
                  - { type: bind, source: data, target: /data }
            """,
        ["/shop/page.html"] = "page",
        ["/shop/db/password.txt"] = "of the database",
        ["/shop/password.txt"] = "another one",
        ["/shop/base/app.env"] = "A=1",
        ["/shop/base/more.env"] = "B=2",
    };

    [Test]
    public void The_including_file_adds_settings_and_takes_variables_from_the_named_files()
    {
        const string Own = "include: [db/compose.yml]\nservices: { db: { environment: [SUM=$A$B] } }";
        var plan = StackPlanner.Plan(new ComposeInput
        {
            Name = "shop", Files = ["own.yml"], EnvironmentFiles = ["base/app.env", "base/more.env"], Folder = "/shop", Home = "/h",
            Variable = _ => null,
            ReadFile = path => (path == "/shop/own.yml" ? Own : Files.GetValueOrDefault(path)) is { } text ? Encoding.UTF8.GetBytes(text) : null,
        });
        var container = plan.Services.Single().Spec.TaskTemplate!.ContainerSpec!;
        Assert.That((container.Env!.Single(), container.Mounts![0].Source), Is.EqualTo(("SUM=12", "/shop/db/data")));
    }

    [TestCase("networks: {n: {external: true, name: p}}", "networks: {n: {name: 'p', external: true}}")]
    [TestCase("networks: {n: {external: true, name: n}}", "networks: {n: {external: true}}")]
    [TestCase("volumes: {v: }", "volumes: {v: {}}")]
    [TestCase("volumes: {v: {labels: [a=1]}}", "volumes: {v: {labels: {a: '1'}}}")]
    [TestCase("volumes: {v: {name: '${NAME}'}}", "volumes: {v: {name: a}}")]
    [TestCase("secrets: {s: {file: ../key}}", "secrets: {s: {file: /shop/key}}")]
    [TestCase("secrets: {s: {environment: SHARED}}", "secrets: {s: {environment: SHARED}}")]
    [TestCase("services: {db: {image: a, ports: [80]}}", "services: {db: {image: a, ports: [80]}}")]
    public void Two_included_files_may_have_equal_definitions(string first, string second)
    {
        Assert.That(() => StackPlanner.Plan(Including(first, second)), Throws.Nothing);
        Assert.That(() => StackPlanner.Merge(Including(first, second), noInterpolate: true), Throws.Nothing);
    }

    [TestCase("services: {db: {image: a}}", "services: {db: {image: b}}")]
    [TestCase("services: {db: {image: a, command: [a, b]}}", "services: {db: {image: a, command: [b, a]}}")]
    [TestCase("services: {db: {image: a, environment: {A: ''}}}", "services: {db: {image: a, environment: {A: }}}")]
    [TestCase("networks: {n: {external: true}}", "networks: {n: {}}")]
    [TestCase("volumes: {v: {name: '${NAME}'}}", null)]
    [TestCase("secrets: {s: {file: key}}", null)]
    [TestCase("secrets: {s: {environment: NAME}}", null)]
    [TestCase("services: {db: {image: a, volumes: ['./data:/data']}}", null)]
    [TestCase("services: {db: {build: {dockerfile: Dockerfile}}}", null)]
    public void Definitions_with_different_meanings_are_refused(string first, string? second) => Assert.That(
        () => StackPlanner.Plan(Including(first, second ?? first)),
        Throws.TypeOf<ComposeException>().With.Message.Contains("is defined differently in the included file b/c.yml:1"));

    private static ComposeInput Including(string first, string second) => new()
    {
        Name = "shop", Files = ["own.yml"], Folder = "/shop", Home = "/h", Variable = _ => null,
        ReadFile = path => path switch
        {
            "/shop/own.yml" => [.. "include: [a/c.yml, b/c.yml]\nservices: {web: {image: a}}"u8],
            "/shop/a/c.yml" => Encoding.UTF8.GetBytes(first),
            "/shop/b/c.yml" => Encoding.UTF8.GetBytes(second),
            "/shop/a/.env" => [.. "NAME=a\nSHARED=1"u8],
            "/shop/b/.env" => [.. "NAME=b\nSHARED=1"u8],
            _ => Path.GetFileName(path) == "key" ? [.. "key"u8] : null,
        },
    };

    [TestCase("include: [{ path: db/compose.yml, envfile: x }]\nservices: { web: { image: a } }", "include.envfile")]
    [TestCase("services: { a: { image: a }, web: { extends: { service: a, files: base/base.yml } } }", "extends.files")]
    public void An_unknown_key_of_include_or_extends_gets_a_warning(string compose, string key)
    {
        var plan = StackPlanner.Plan(new ComposeInput
        {
            Name = "shop",
            Files = ["/shop/own.yml"],
            Folder = "/shop",
            Home = "/h",
            Variable = _ => null,
            ReadFile = path => (path == "/shop/own.yml" ? compose : Files.GetValueOrDefault(path)) is { } text
                ? Encoding.UTF8.GetBytes(text)
                : null,
        });
        Assert.That(plan.Warnings.Select(warning => warning.Text), Has.One.StartsWith($"{key}: has no effect"));
    }

    [TestCase("/shop", "/shop/all.yml")]
    [TestCase("/", "/shop/all.yml")]
    [TestCase("/", "/all.yml")]
    public void Paths_lead_to_the_same_files_as_before(string folder, string printedTo)
    {
        var input = new ComposeInput
        {
            Name = "shop",
            Files = ["/shop/compose.yml"],
            Folder = folder,
            Home = "/h",
            Variable = _ => null,
            ReadFile = path => Files.TryGetValue(path, out var text) ? Encoding.UTF8.GetBytes(text) : null,
        };
        var printed = StackPlanner.Merge(input, noInterpolate: false);
        var plan = StackPlanner.Plan(input with
        {
            Files = [printedTo],
            ReadFile = path => path == printedTo ? Encoding.UTF8.GetBytes(printed) : input.ReadFile(path),
        });
        Assert.That(Encoding.UTF8.GetString(plan.Secrets.Single().Request!.Data!.Value.Span), Is.EqualTo("of the database"), printed);
        var containers = plan.Services.ToDictionary(service => service.Key!, service => service.Spec.TaskTemplate!.ContainerSpec!);
        Assert.That(containers["web"].Env, Is.EqualTo(new[] { "A=1", "B=2" }));
        Assert.That(containers["web"].Mounts!.Single().Source, Is.EqualTo("/shop/base/data"));
        Assert.That(containers["db"].Mounts!.Select(mount => (mount.Source, mount.ReadOnly)),
            Is.EqualTo(new[] { ("/shop/db/data", true), ("shop_logs", false) }));
        Assert.That(printed, Does.Contain(folder == "/shop" ? "file: page.html" : "file: /shop/page.html"));
    }
}
