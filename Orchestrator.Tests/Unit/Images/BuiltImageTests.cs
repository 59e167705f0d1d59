using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Security;
using Orchestrator.Tests.Support.CommandLine;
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

    [TestCase("default", "shop_web:latest")]
    [TestCase("red", "swarmnet-ns_red_shop_web:latest")]
    public async Task A_generated_tag_contains_the_namespace(string space, string tag) =>
        Assert.That(await BuildAsync(space, "build: ."), Does.Contain($"no node received {tag}"));

    [Test]
    public async Task A_build_cannot_move_a_tag_that_another_namespace_runs()
    {
        await PushAsync("site:1", 1);
        await DeployAsync("red", "site:1");
        Assert.That(await BuildAsync("red", "build: ., image: 'site:1'"), Does.Contain("no node received site:1"));
        Assert.That(await BuildAsync("blue", "build: ., image: 'site:1'"),
            Does.Contain("a service of another namespace uses the image site:1").And.Not.Contain("shop_web"));
    }

    [TestCase("shop_web:latest", 1)]
    [TestCase("shared:latest", 2)]
    public async Task Only_a_generated_tag_ignores_the_version_of_another_namespace(string tag, byte expected)
    {
        await PushAsync(tag, 1);
        await DeployAsync("red", tag);
        await PushAsync(tag, 2);
        await DeployAsync("blue", tag);
        Assert.That(await ResolveAsync("red"), Is.EqualTo(PushedReference.DigestOf([expected])));
        Assert.That(await ResolveAsync("blue"), Is.EqualTo(PushedReference.DigestOf([2])));
        await PushAsync(tag, 3);
        Assert.That(await ResolveAsync("red"), Is.EqualTo(PushedReference.DigestOf([3])));

        async Task<string?> ResolveAsync(string space) =>
            (string?)Expect(200, await _host.GetAsync($"/ns/{space}/distribution/{tag}/json")).Json["Descriptor"]!["digest"];
    }

    private async Task DeployAsync(string space, string image) => Expect(201, await _host.PostAsync(
        $"/ns/{space}/services/create",
        $$"""{"Name":"shop_web","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } }"""));

    private Task PushAsync(string tag, byte version)
    {
        var reference = $"{tag}@{PushedReference.DigestOf([version])}";
        var (key, value) = new PushedImage(reference, version, 1, new Platform())
        {
            Signature = TagSignature.Sign(_host.State.Cluster, reference, version),
        }.ToLabel();
        var node = _host.State.Node(FakeNode.Id)!;
        return _host.ApplyAsync(Change.Update(
            node with { Description = node.Description with { EngineLabels = node.Description.EngineLabels.Add(key, value) } }));
    }

    /// <returns>the error output; the nodes take no images, so an accepted push ends with "no node received"</returns>
    private async Task<string> BuildAsync(string space, string service) => (await CliRun.RunAsync(
        context => context with
        {
            ReadFile = path => path == "/compose.yaml"
                ? Encoding.UTF8.GetBytes($"services: {{ web: {{ {service} }} }}")
                : throw new FileNotFoundException(),
            RunDocker = async (arguments, output, ct) =>
            {
                if (arguments is ["save", var tag])
                    await output.WriteAsync(ImageArchives.Legacy(tag, [ImageArchives.Layer("owner", space)]), ct);
                return 0;
            },
        },
        ["-H", _host.TcpAddress(), "-n", space, "stack", "deploy", "--build", "shop"])).Error;
}
