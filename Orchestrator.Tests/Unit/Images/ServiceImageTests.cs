using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>How a service's image is resolved, and which registry credentials are sent with it.</summary>
public sealed class ServiceImageTests
{
    private const string Digest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    private const string Older = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb";
    private const string Found = $$"""
        {"Descriptor":{"mediaType":"m","digest":"{{Digest}}","size":1},
         "Platforms":[{"architecture":"amd64","os":"linux"},{"architecture":"arm","os":"linux","variant":"v7"},
                      {"architecture":"arm","os":"linux","variant":"v6"}]}
        """;

    private const string Config = """
        {"auths":{"reg.example.com":{"auth":"YW5uOnNlY3JldA=="},"https://index.docker.io/v1/":{"auth":"Ym9iOmh1Yg=="}}}
        """;

    private FakeDaemon daemon = null!;

    [SetUp]
    public async Task StartAsync()
    {
        daemon = await FakeDaemon.StartAsync();
        daemon.On("POST /services/create", """{"ID":"svc1"}""", 201).On("POST /services/svc1/update", "{}");
    }

    [TearDown]
    public async Task StopAsync() => await daemon.DisposeAsync();

    [TestCase("reg.example.com/app", "reg.example.com/app:latest@" + Digest)]
    [TestCase("reg.example.com/app:1", "reg.example.com/app:1@" + Digest)]
    public async Task A_new_service_is_pinned_to_the_current_digest(string image, string pinned)
    {
        daemon.On($"GET /distribution/{image}/json", Found);
        var spec = await SentAsync("create", image);
        Assert.That(ImageOf(spec), Is.EqualTo(pinned));
        Assert.That(spec["TaskTemplate"]!["Placement"]!["Platforms"]!.ToJsonString(), Is.EqualTo(
            """[{"Architecture":"amd64","OS":"linux"},{"OS":"linux"}]"""));
    }

    [TestCase("--resolve-image never app:1", "app:1")]
    [TestCase("--no-resolve-image app:1", "app:1")]
    [TestCase($"app:1@{Older}", $"app:1@{Older}")]
    [TestCase("/usr/bin/app", "/usr/bin/app")]
    public async Task No_registry_is_queried_unless_needed(string args, string image)
    {
        Assert.That(ImageOf(await SentAsync(["create", .. args.Split(' ')])), Is.EqualTo(image));
        Assert.That(daemon.Seen, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_policy_that_avoids_registries_resolves_only_a_pushed_tag(
        [Values("never", "missing")] string policy, [Values("app:1", "other:1")] string pushed)
    {
        daemon.On("GET /swarmnet/v1/images", $$"""[{"Name":"{{pushed}}","TaggedAt":"2030-01-01T00:00:00Z"}]""")
            .On("GET /distribution/app:1/json", Found);
        Assert.That(ImageOf(await SentAsync("create", "--pull", policy, "app:1")), Is.EqualTo(pushed == "app:1" ? $"app:1@{Digest}" : "app:1"));
    }

    [Test]
    public async Task A_registry_that_does_not_answer_leaves_the_tag_and_a_warning()
    {
        daemon.On("GET /distribution/app:1/json", """{"message":"the registry docker.io did not answer in time"}""", 500);
        var outcome = await RunAsync("create", "app:1");
        Assert.That(outcome.ExitCode, Is.Zero);
        Assert.That(ImageOf(JsonNode.Parse(daemon.Seen.Last().Body)!), Is.EqualTo("app:1"));
        Assert.That(outcome.Error, Is.EqualTo("Warning: app:1 is not pinned to a digest: the registry docker.io did not answer in time. "
            + "Each node resolves the tag itself, so tasks may run different versions of the image.\n"));
    }

    [TestCase(429, "--image app:1")]
    [TestCase(401, "--image app:1")]
    [TestCase(401, "--resolve-image always")]
    public async Task A_registry_error_fails_for_a_tag_that_came_from_there(int status, string args)
    {
        daemon.On("GET /services/web", Service($"app:1@{Older}"));
        daemon.On("GET /distribution/app:1/json", """{"message":"no"}""", status);
        var outcome = await RunAsync(["update", .. args.Split(' '), "web"]);
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
        Assert.That(outcome.Error, Does.Contain("cannot be resolved: no").And.Contain("add --resolve-image changed"));
        Assert.That(daemon.Seen.Last().Body, Is.Empty);
    }

    [Test]
    public async Task A_private_registry_error_suggests_a_login()
    {
        daemon.On("GET /distribution/reg.example.com/app:1/json", """{"message":"no"}""", 401);
        Assert.That((await RunAsync("create", "reg.example.com/app:1")).Error,
            Does.Contain("swarmnet login reg.example.com, then use --with-registry-auth"));
    }

    [TestCase("--image app:1", $"app:1@{Digest}", Description = "the same tag is asked for again")]
    [TestCase("--image app:1 --force", $"app:1@{Digest}")]
    [TestCase("--image app:1 --resolve-image changed", $"app:1@{Older}")]
    [TestCase("--image app:2 --resolve-image changed", $"app:2@{Digest}")]
    [TestCase("--image app:2 --resolve-image never", "app:2")]
    [TestCase("--resolve-image always", $"app:1@{Digest}", Description = "without another image too")]
    [TestCase("--force", $"app:1@{Older}")]
    [TestCase("--env-add A=1", $"app:1@{Older}")]
    public async Task An_update_resolves_the_tag_when_an_image_is_given(string args, string image)
    {
        daemon.On("GET /services/web", Service($"app:1@{Older}"));
        daemon.On("GET /distribution/app:1/json", Found).On("GET /distribution/app:2/json", Found);
        Assert.That(ImageOf(await SentAsync(["update", .. args.Split(' '), "web"])), Is.EqualTo(image));
    }

    [TestCase("--image app:2 --resolve-image never", null)]
    [TestCase("--env-add A=1", """[{"Architecture":"s390x","OS":"linux"}]""")]
    public async Task Platforms_are_those_of_the_image(string args, string? platforms)
    {
        daemon.On("GET /services/web", Service("app:1"));
        var spec = await SentAsync(["update", .. args.Split(' '), "web"]);
        Assert.That(spec["TaskTemplate"]!["Placement"]!["Platforms"]?.ToJsonString(), Is.EqualTo(platforms));
    }

    [TestCase("reg.example.com/app:1", "ann", "secret", "reg.example.com")]
    [TestCase("app:1", "bob", "hub", "https://index.docker.io/v1/")]
    public async Task Credentials_of_the_images_registry_are_sent(string image, string user, string password, string server)
    {
        daemon.On($"GET /distribution/{image}/json", Found);
        await SentAsync("create", "--with-registry-auth", image);
        Assert.That(daemon.Seen, Has.Count.EqualTo(2));
        foreach (var seen in daemon.Seen)
        {
            var sent = RegistryCredentials.Read(seen.RegistryAuth)!;
            Assert.That((sent.User, sent.Password, sent.Server), Is.EqualTo((user, password, server)));
        }
    }

    [Test]
    public async Task An_update_keeps_the_credentials_unless_it_brings_others()
    {
        daemon.On("GET /services/web", Service("reg.example.com/app:1"));
        await SentAsync("update", "--force", "web");
        Assert.That((daemon.Seen.Last().RegistryAuth, daemon.Seen.Last().Query), Is.EqualTo(("", "?version=41&registryAuthFrom=spec")));
        await SentAsync("update", "--with-registry-auth", "web");
        Assert.That(RegistryCredentials.Read(daemon.Seen.Last().RegistryAuth)!.User, Is.EqualTo("ann"));
        Assert.That(daemon.Seen.Last().Query, Is.EqualTo("?version=41"));
    }

    [Test]
    public async Task Missing_credentials_cause_only_a_warning()
    {
        var outcome = await RunAsync("create", "--with-registry-auth", "other.example.com/app");
        Assert.That(outcome.ExitCode, Is.Zero);
        Assert.That(outcome.Error, Is.EqualTo("Warning: no credentials are stored for other.example.com. Run swarmnet login.\n"));
        Assert.That(daemon.Seen.Last().RegistryAuth, Is.EqualTo("e30="));
    }

    private static string Service(string image) => $$$"""
        {"ID":"svc1","Version":{"Index":41},"Spec":{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{{image}}}"},
        "Placement":{"Platforms":[{"Architecture":"s390x","OS":"linux"}]}},"Mode":{"Replicated":{"Replicas":2} } } }
        """;

    private static string ImageOf(JsonNode spec) => (string)spec["TaskTemplate"]!["ContainerSpec"]!["Image"]!;

    private async Task<JsonNode> SentAsync(params string[] args)
    {
        var outcome = await RunAsync(args);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        return JsonNode.Parse(daemon.Seen.Last().Body)!;
    }

    private Task<CliOutcome> RunAsync(params string[] args) => CliRun.RunAsync(
        environment => environment with
        {
            Variable = name => name == "HOME" ? "/home/ann" : null,
            ReadFile = path => path == "/home/ann/.docker/config.json" ? Encoding.UTF8.GetBytes(Config) : throw new FileNotFoundException(path),
        },
        ["-H", daemon.Address, "service", args[0], "-d", .. args[1..]]);
}
