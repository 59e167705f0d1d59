using System.Text;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ServiceBuildTests
{
    [TestCase("build: .", "--tag=shop_web:latest -- /project")]
    [TestCase("image: team/web:2, build: 'https://example.com/web.git#main'", "--tag=team/web:2 -- https://example.com/web.git#main")]
    [TestCase("platform: linux/arm64, build: { context: web, dockerfile: Prod, target: app, no_cache: true }",
        "--tag=shop_web:latest --file=/project/web/Prod --target=app --no-cache --platform=linux/arm64 -- /project/web")]
    [TestCase("build: { dockerfile_inline: FROM a }", "--tag=shop_web:latest --file=- -- /project")]
    [TestCase("build: { args: [A=1, SET, UNSET] }", "--tag=shop_web:latest --build-arg=A=1 --build-arg=SET=yes -- /project")]
    [TestCase("build: { extra_hosts: { db: 10.0.0.1 }, ssh: [default] }",
        "--tag=shop_web:latest --ssh=default --add-host=db:10.0.0.1 -- /project")]
    public void A_build_section_becomes_the_arguments_of_docker_build(string service, string arguments) =>
        Assert.That(ArgumentsOf(Plan(builds: true, $"web: {{ {service} }}")), Is.EqualTo(arguments));

    [Test]
    public void A_later_file_adds_to_the_short_form() => Assert.That(
        ArgumentsOf(Plan(builds: true, "web: { build: web }", "web: { build: { target: app } }")),
        Is.EqualTo("--tag=shop_web:latest --target=app -- /project/web"));

    [TestCase("web: { build: { contxt: . } }", "unknown key")]
    [TestCase("web: { build: { additional_contexts: [a=service:db] } }, db: { image: db }", "not a service with a build section")]
    [TestCase("web: { build: { additional_contexts: [a=service:web] } }", "depends on itself")]
    [TestCase("web: { build: { secrets: [key] } }", "is not a top-level secret")]
    [TestCase("web: { build: { platforms: [linux/amd64, linux/arm64] } }", "one platform")]
    [TestCase("web: { image: /bin/sleep, build: . }", "needs a name without a digest")]
    [TestCase("a: { image: app, build: a }, b: { image: app, build: b }", "another service builds app:latest differently")]
    [TestCase("a: { image: app, build: { dockerfile_inline: A } }, b: { image: app, build: { dockerfile_inline: B } }", "differently")]
    [TestCase("web: { build: { dockerfile: Prod, dockerfile_inline: FROM a } }", "cannot be combined with dockerfile")]
    public void A_build_that_cannot_be_done_as_written_is_an_error(string services, string error) =>
        Assert.That(() => Plan(builds: true, services), Throws.TypeOf<ComposeException>().With.Message.Contains(error));

    [Test]
    public void A_service_context_is_built_first([Values("", "profiles: [tools],")] string profile)
    {
        var plan = Plan(builds: true, $"web: {{ build: {{ additional_contexts: [lib=service:base] }} }}, base: {{ {profile} build: lib }}");
        var build = plan.Services.Single(service => service.Key == "web").Build!;
        Assert.That(build.Arguments, Does.Contain("--build-context=lib=docker-image://shop_base:latest"));
        Assert.That(build.Bases.Single().Arguments, Is.EqualTo(["--tag=shop_base:latest", "--", "/project/lib"]));
    }

    [Test]
    public void A_build_secret_reaches_neither_the_command_line_nor_the_cluster()
    {
        var plan = StackPlanner.Plan(new ComposeInput
        {
            Name = "shop", Files = ["c.yml"], Folder = "/p", Home = "/", Builds = true, Variable = name => name == "TOKEN" ? "hidden" : null,
            ReadFile = path => path == "/p/.env" ? null : [.. """
                services: { web: { build: { secrets: [token, { source: key, target: npm }] } } }
                secrets: { token: { environment: TOKEN }, key: { file: "a,b" } }
                """u8],
        });
        Assert.That(ArgumentsOf(plan), Does.Contain("--secret=id=token,env=SWARMNET_BUILD_SECRET_0 --secret=id=npm,\"src=/p/a,b\""));
        Assert.That(plan.Services.Single().Build!.Variables.Values, Is.EqualTo(["hidden"]));
        Assert.That(plan.Secrets, Is.Empty);
    }

    [Test]
    public void Without_the_flag_a_build_section_is_a_warning()
    {
        var plan = Plan(builds: false, "web: { image: app, build: { secrets: [key] } }");
        Assert.That(plan.Services.Single().Build, Is.Null);
        Assert.That(plan.Warnings.Single().ToString(), Does.Contain("use stack deploy --build"));
    }

    private static string ArgumentsOf(StackPlan plan) => string.Join(' ', plan.Services.Single().Build!.Arguments);

    private static StackPlan Plan(bool builds, params string[] services)
    {
        var files = services.Index().ToDictionary(file => $"/project/{file.Index}.yml", file => $"services: {{ {file.Item} }}");
        return StackPlanner.Plan(new ComposeInput
        {
            Name = "Shop", Files = [.. files.Keys], Folder = "/project", Home = "/", Builds = builds,
            Variable = name => name == "SET" ? "yes" : null,
            ReadFile = path => files.TryGetValue(path, out var text) ? Encoding.UTF8.GetBytes(text) : null,
        });
    }
}
