using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Security;
using Orchestrator.Tests.Unit.Access;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Images;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BuiltImageTests
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await TwoTeams.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("default", "swarmnet-ns_default_shop_web:latest")]
    [TestCase("red", "swarmnet-ns_red_shop_web:latest")]
    public async Task A_generated_tag_contains_the_namespace(string space, string tag) =>
        Assert.That(await BuildAsync(space, "build: ."), Does.Contain($"no node received {tag}"));

    [Test]
    public async Task An_administrator_builds_under_a_private_name([Values("default", "red")] string space) =>
        Assert.That(await BuildAsync(space, "build: ., image: 'site:1'"), Does.Contain($"no node received swarmnet-ns_{space}_site:1"));

    [Test]
    public async Task An_older_clients_build_cannot_move_a_tag_that_another_namespace_runs()
    {
        await PushAsync("site:1", 1);
        await DeployAsync("red", "site:1");
        var response = await _host.PostAsync("/swarmnet/v1/images/plan", $$"""{"Image":"{{Pinned("site:1", 2)}}","IsBuild":true}""");
        Assert.That(response.Body, Does.Contain("a service of another namespace uses the image site:1").And.Not.Contain("shop_web"));
    }

    [Test]
    public async Task A_diff_builds_but_pushes_nothing() => Assert.That(
        await BuildAsync("red", "build: .", command: "diff"), Does.Contain("Building web").And.Not.Contain("node"));

    [Test]
    public async Task A_single_service_gets_the_build_of_the_service_that_shares_its_image() => Assert.That(
        await BuildAsync("red", "image: 'site:1' }, base: { build: ., image: 'site:1'", services: " web"),
        Does.Contain("no node received swarmnet-ns_red_site:1"));

    [TestCase("default", "nginx", "swarmnet-ns_default_nginx:latest")]
    [TestCase("red", "reg.test:5000/a/b:V1", "swarmnet-ns_red_reg.test-5000__a__b:V1")]
    public async Task A_deployer_builds_under_a_private_name(string space, string image, string tag) => Assert.That(
        await BuildAsync(space, $"build: ., image: '{image}'", "deployer"), Does.Contain($"no node received {tag}"));

    [Test]
    public async Task A_deployer_pushes_no_other_name(
        [Values("nginx:1", "swarmnet-ns_blue_site:1", "swarmnet-ns_red_x/site:1")] string tag, [Values("images", "built-images")] string route)
    {
        var user = await _host.CreateUserAsync("ann", "deployer:red");
        Expect(403, await user.PostAsync(PushPath(route, tag), ""));
        Expect(200, await user.PostAsync(PushPath("built-images", "swarmnet-ns_red_site:1"), ""));
    }

    [Test]
    public async Task A_deployer_cannot_replace_the_image_of_a_service_with_host_access()
    {
        Expect(201, await _host.PostAsync("/ns/red/services/create", """
            {"TaskTemplate":{"ContainerSpec":{"Image":"swarmnet-ns_red_site:1","CapabilityAdd":["SYS_ADMIN"]}}}
            """));
        var user = await _host.CreateUserAsync("ann", "deployer:red");
        Expect(403, await user.PostAsync(PushPath("built-images", "swarmnet-ns_red_site:2"), ""));
    }

    [Test]
    public async Task No_limit_on_concurrent_builds_stops_a_deployment([Values("2", "0", "-1", "many")] string limit)
    {
        var errors = await BuildAsync("default", "build: .", limit: limit);
        Assert.That(errors, Does.Contain("no node received"));
        Assert.That(errors.Contains("COMPOSE_PARALLEL_LIMIT is not a number", StringComparison.Ordinal), Is.EqualTo(limit == "many"));
    }

    [Test]
    public async Task A_refused_deployment_pushes_nothing() => Assert.That(
        await BuildAsync("red", "build: ., cap_add: [SYS_ADMIN]", "deployer"),
        Does.Contain("use capability").And.Not.Contain("no node received"));

    [Test]
    public async Task A_build_does_not_bypass_the_allowed_registries()
    {
        Assert.That((await _host.RunLineAsync("access update --allow-registry docker.io/library")).ExitCode, Is.Zero);
        Assert.That(await BuildAsync("red", "build: .", "deployer"), Does.Contain("this cluster restricts registries"));
    }

    [TestCase("swarmnet-ns_red_site:1")]
    [TestCase("docker.io/library/swarmnet-ns_red_site:swarmnet-4bf5")]
    [TestCase("4bf5")]
    [TestCase("sha256:4bf5")]
    public async Task Only_its_namespace_runs_a_private_image(string image)
    {
        await PushAsync("swarmnet-ns_red_site:1", 1);
        var user = await _host.CreateUserAsync("ann", "deployer:red", "deployer:blue");
        var body = $$"""{"TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } }""";
        Expect(403, await user.PostAsync("/ns/blue/services/create", body));
        Expect(201, await user.PostAsync("/ns/red/services/create", body));
    }

    [TestCase("red", "build: ., ", "swarmnet-ns_red_site:1@")]
    [TestCase("red", "", "swarmnet-ns_red_site:1@")]
    [TestCase("blue", "build: ., ", "site:1")]
    public async Task A_deployment_without_a_build_uses_only_a_build_of_its_namespace(string space, string build, string expected)
    {
        await PushAsync("swarmnet-ns_red_site:1", 1);
        var error = await BuildAsync(space, build + "image: 'site:1'", "deployer", "-d --resolve-image never");
        Assert.That(_host.State.In(space).ServiceNamed("shop_web")?.Spec.Template.Container.Image, Does.StartWith(expected), error);
    }

    [TestCase("default", "shop_web:latest")]
    [TestCase("red", "swarmnet-ns_blue_shop_web:latest")]
    public async Task A_service_without_an_image_takes_only_a_build_of_its_stack(string space, string tag)
    {
        await PushAsync(tag, 1);
        var error = await BuildAsync(space, "build: .", flags: "-d", header: "x-swarmnet-semantics: compose");
        Assert.That(error, Does.Contain("services.web: no image is specified: use stack deploy --build"));
        Assert.That(_host.State.In(Namespaces.ToStored(space)).ServiceNamed("shop_web"), Is.Null);
    }

    [Test]
    public async Task A_shared_build_of_another_namespace_does_not_replace_an_own_one()
    {
        const string Tag = "shop_web:latest";
        await PushAsync(Tag, 1);
        await DeployAsync("red", Tag);
        await _host.ApplyAsync(Change.Create(new BuildRecord
        {
            Stack = "shop", Namespace = "red", Tag = Tag, Image = Pinned(Tag, 1), BuiltAt = 1, Meta = ObjectMeta.New(default),
        }));
        await PushAsync(Tag, 2);
        await DeployAsync("blue", Tag);
        Assert.That(await ResolveAsync("red"), Is.EqualTo(PushedReference.DigestOf([1])));
        Assert.That(await ResolveAsync("blue"), Is.EqualTo(PushedReference.DigestOf([2])));
        await PushAsync(Tag, 3);
        Assert.That(await ResolveAsync("red"), Is.EqualTo(PushedReference.DigestOf([3])));

        async Task<string?> ResolveAsync(string space) =>
            (string?)Expect(200, await _host.GetAsync($"/ns/{space}/distribution/{Tag}/json")).Json["Descriptor"]!["digest"];
    }

    [Test]
    public async Task A_generated_tag_means_the_build_of_the_namespace([Values("", "--no-resolve-image ")] string flag)
    {
        await PushAsync("shop_web:latest", 1); // before the upgrade
        await PushAsync("swarmnet-ns_red_shop_web:latest", 2);
        await PushAsync("swarmnet-ns_blue_shop_web:latest", 3);
        Assert.That(await RunJobAsync("red", flag + "shop_web"), Is.EqualTo(Pinned("swarmnet-ns_red_shop_web:latest", 2)));
        Assert.That(await RunJobAsync("blue", flag + "shop_web:latest"), Is.EqualTo(Pinned("swarmnet-ns_blue_shop_web:latest", 3)));
        Assert.That(await RunJobAsync("default", flag + "shop_web:latest"), Is.EqualTo(Pinned("shop_web:latest", 1)));
    }

    [TestCase(false, "shop_web:latest", 2)]
    [TestCase(true, "swarmnet-ns_red_shop_web:latest", 1)]
    public async Task A_later_push_takes_a_generated_tag_unless_another_namespace_built_it(bool isBuild, string tag, byte version)
    {
        await PushAsync("swarmnet-ns_red_shop_web:latest", 1);
        await PushAsync("shop_web:latest", 2);
        if (isBuild)
            await DeployAsync("default", "shop_web:latest");
        Assert.That(await RunJobAsync("red", "shop_web:latest"), Is.EqualTo(Pinned(tag, version)));
    }

    [TestCase("nginx:latest")]
    [TestCase("shop_web:2")]
    public async Task A_stated_tag_means_the_build_only_in_its_namespace(string tag)
    {
        await PushAsync($"swarmnet-ns_red_{tag}", 1);
        Assert.That(await RunJobAsync("red", $"--no-resolve-image {tag}"), Is.EqualTo(Pinned($"swarmnet-ns_red_{tag}", 1)));
        Assert.That(await RunJobAsync("blue", $"--no-resolve-image {tag}"), Is.EqualTo(tag));
    }

    [Test]
    public async Task A_build_gets_host_access_by_its_plain_tag_only_after_a_trusted_deployment()
    {
        const string own = "swarmnet-ns_red_shop_web:latest";
        await PushAsync(own, 1);
        var user = await _host.CreateUserAsync("ann", "deployer:red");
        Assert.That((await user.RunLineAsync($"-n red service create -d --name theirs {own}")).ExitCode, Is.Zero);
        Assert.That(await RunJobAsync("red", "--cap-add SYS_ADMIN shop_web"), Does.Contain($"specify it as {own}"));
        await DeployAsync("red", own);
        Assert.That(await RunJobAsync("red", "--cap-add SYS_ADMIN shop_web"), Is.EqualTo(Pinned(own, 1)));
    }

    private static string Pinned(string tag, byte version) => $"{tag}@{PushedReference.DigestOf([version])}";

    /// <returns>the stored image, or the error</returns>
    private async Task<string> RunJobAsync(string space, string arguments)
    {
        var outcome = await _host.RunLineAsync($"-n {space} service create -d --name once {arguments}");
        return _host.State.In(Namespaces.ToStored(space)).ServiceNamed("once")?.Spec.Template.Container.Image ?? outcome.Error;
    }

    private async Task DeployAsync(string space, string image) => Expect(201, await _host.PostAsync(
        $"/ns/{space}/services/create",
        $$"""{"Name":"shop_web","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } }"""));

    private Task PushAsync(string tag, byte version)
    {
        var reference = Pinned(tag, version);
        var (key, value) = new PushedImage(reference, version, 1, new Platform())
        {
            Signature = TagSignature.Sign(_host.State.Cluster, reference, version),
        }.ToLabel();
        var node = _host.State.Node(FakeNode.Id)!;
        return _host.ApplyAsync(Change.Update(
            node with { Description = node.Description with { EngineLabels = node.Description.EngineLabels.Add(key, value) } }));
    }

    /// <returns>the error output; the nodes take no images, so an accepted push ends with "no node received"</returns>
    private async Task<string> BuildAsync(
        string space, string service, string role = "admin", string flags = "--build", string? limit = null, string header = "",
        string command = "deploy", string services = "")
    {
        var user = await _host.CreateUserAsync("builder", role == "admin" ? role : $"{role}:{space}");
        var outcome = await user.RunLineAsync($"-n {space} stack {command} {flags} shop{services}", context => context with
        {
            Variable = name => name == "COMPOSE_PARALLEL_LIMIT" ? limit : context.Variable(name),
            ReadFile = path => path == "/compose.yaml"
                ? Encoding.UTF8.GetBytes($"{header}\nservices: {{ web: {{ {service} }} }}")
                : throw new FileNotFoundException(),
            RunDocker = async (call, output, ct) =>
            {
                if (call.Arguments is ["save", var tag])
                    await output.WriteAsync(ImageArchives.Legacy(tag, [ImageArchives.Layer("owner", space)]), ct);
                return 0;
            },
        });
        return outcome.Error;
    }

    private static string PushPath(string route, string tag) =>
        $"/ns/red/swarmnet/v1/{route}/push?node=node2&tagged-at=1&image={tag}@{PushedReference.DigestOf([1])}";
}
