using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Tests.Unit.Deployments;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>Which image a service with <c>image</c> and <c>build</c> gets from a deployment without a build.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BuiltTagTests
{
    private readonly Dictionary<string, byte> _versionsByDigest = [];
    private DeploymentRig _rig = null!;
    private RegistryServer _registry = null!;
    private string _tag = "";
    private bool _isPrivate;
    private bool _statesOrigin = true;
    private long _taggedAt = TimeProvider.System.GetUtcNow().AddDays(1).ToUnixTimeMilliseconds();
    private int _deployments;

    private StateSnapshot State => _rig.Host.State.In("blue");

    private string File => DeploymentRig.Compose($"web: build: ., image: '{_tag}', environment: [N={_deployments}]");

    [SetUp]
    public async Task StartAsync()
    {
        (_rig, _registry) = (await DeploymentRig.StartAsync(), await RegistryServer.StartAsync());
        _tag = $"{_registry.Host}/web:1";
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _registry.DisposeAsync();
        await _rig.DisposeAsync();
    }

    [TestCase("build:1 deploy:1 push:2 changed:1 deploy:2 deploy:2 build:3 deploy:3")]
    [TestCase("build:1 push:2 deploy:2 rollback deploy:1 push:2 deploy:2")]
    [TestCase("build:1 build:2 push:3 rollback deploy:1")]
    [TestCase("build:1 build:2 rollback deploy:1 always:2")]
    [TestCase("build:1 staging:2 deploy:1 push:3 deploy:3 staging:4 deploy:3")]
    [TestCase("build:1 staging:2 push:2 deploy:2")]
    [TestCase("staging:1 deploy:1 staging:2 deploy:2", Description = "a stack that never builds follows the tag")]
    [TestCase("build:1 failed:2 deploy:1 interrupted:3 deploy:1 push:4 deploy:4")]
    [TestCase("push:1 deploy:1 failed:2 deploy:1")]
    [TestCase("build:1 registry:2 changed:1 deploy:2 deploy:2 always:2 build:3 deploy:3")]
    [TestCase("registry:1 build:2 deploy:2 registry:3 deploy:3 registry:1 deploy:1")]
    [TestCase("build:1 registry:2 build:1 deploy:1")]
    [TestCase("build:1 registry:2 deploy:2 rollback deploy:1 registry:3 deploy:3")]
    [TestCase("build:1 registry:2 deploy:2 registry:3 deploy:3 rollback deploy:2 always:3")]
    [TestCase("registry:1 build:2 untag deploy:1 rollback deploy:2")]
    [TestCase("registry:1 down build:2 deploy:2 up deploy:2 created-later:3 deploy:3")]
    [TestCase("registry:1 build:2 expire staging:3 deploy:2 registry:4 deploy:4")]
    [TestCase("private build:1 staging:2 deploy:1 registry:3 deploy:3 push:4 deploy:4")]
    [TestCase("older build:1 staging:2 forget deploy:1 push:3 deploy:3")]
    [Category("Slow")]
    public Task Only_a_later_push_or_registry_change_replaces_a_build(string story) => RunAsync(story);

    [Test]
    public async Task A_registry_outage_does_not_bring_the_build_back()
    {
        await RunAsync("build:1 registry:2 deploy:2 down deploy:2");
        var outcome = await _rig.RunAsync("stack deploy -d --resolve-image always -c - shop", File);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Failed));
    }

    [TestCase("shop/web", false)]
    [TestCase("docker.io/shop/web", true)]
    public async Task Docker_Hub_is_watched_only_if_the_name_states_it(string tag, bool isWatched)
    {
        _tag = tag;
        await RunAsync("build:1");
        Assert.That(BuiltTag.Of(State, new StackRevisions(State, "shop").Newest!.Services[0])!.WatchesRegistry, Is.EqualTo(isWatched));
        await RunAsync("deploy:1 push:2 deploy:2");
    }

    /// <param name="story">steps, each with the version that it publishes or that it must deploy</param>
    private async Task RunAsync(string story)
    {
        foreach (var step in story.Split(' '))
        {
            var version = (byte)(step[^1] - '0');
            switch (step.Split(':')[0])
            {
                case "build": await BuildAsync("shop", version); break;
                case "staging": await BuildAsync("staging", version); break;
                case "failed": await BuildAsync("shop", version, succeeds: false); break;
                case "interrupted": await PushAsync(_tag, version, TagOrigins.Build); break;
                case "push": await PushAsync(_tag, version, TagOrigins.Push); break;
                case "untag": await UntagAsync(); break;
                case "registry": PushToRegistry(version, year: 2001); break;
                case "created-later": PushToRegistry(version, year: 2999); break;
                case "down": _registry.Instead = http => Task.FromResult(http.Response.StatusCode = 503); break;
                case "up": _registry.Instead = null; break;
                case "private": _isPrivate = true; break;
                case "older": _statesOrigin = false; break;
                case "deploy": await DeployAsync("", version); break;
                case "always" or "changed": await DeployAsync($"--resolve-image {step[..^2]} ", version); break;
                case "rollback":
                    await _rig.OkAsync("stack rollback -d shop");
                    await FinishAsync("shop");
                    break;
                case "expire":
                    while (new StackRevisions(State, "shop").All[0].Number == 1)
                        await DeployAsync("", DeployedVersion());
                    break;
                case "forget": // as version 0.5 stores revisions
                    foreach (var revision in new StackRevisions(State, "shop").All)
                        await _rig.Host.ApplyAsync(Change.Update(revision with { TagBaselines = [] }));
                    break;
                default: throw new ArgumentException(step, nameof(story));
            }
        }
    }

    private byte DeployedVersion() =>
        _versionsByDigest[DeployedImages.DigestOf(State.ServiceNamed("shop_web")!.Spec.Template.Container.Image)];

    private async Task DeployAsync(string flags, byte expected)
    {
        _deployments++;
        await _rig.OkAsync($"stack deploy -d {flags}-c - shop", File);
        await FinishAsync("shop");
        Assert.That(DeployedVersion(), Is.EqualTo(expected), $"deployment {_deployments}");
        await _rig.OkAsync($"stack diff {flags}-c - shop", File);
    }

    /// <summary>The nodes take no images, so this submits what <c>--build</c> would.</summary>
    private async Task BuildAsync(string stack, byte version, bool succeeds = true)
    {
        var image = await PushAsync(_isPrivate ? PrivateImages.NameOf("blue", _tag) : _tag, version, TagOrigins.Build);
        _rig.Intercept = (request, send) =>
        {
            if (request.Content is null || !request.RequestUri!.AbsolutePath.Contains("/deployments", StringComparison.Ordinal))
                return send();
            var body = JsonNode.Parse(request.Content.ReadAsStream())!;
            body["BuiltImages"] = new JsonArray(JsonValue.Create(image));
            request.Content = new StringContent(
                body.ToJsonString().Replace($"stack.image\":\"{image}", $"stack.image\":\"{_tag}", StringComparison.Ordinal),
                request.Content.Headers.ContentType);
            return send();
        };
        await _rig.OkAsync($"stack deploy -d -c - {stack}", DeploymentRig.Compose($"web: image: '{image}'"));
        _rig.Intercept = null;
        await FinishAsync(stack, succeeds);
    }

    private Task FinishAsync(string stack, bool succeeds = true)
    {
        var revision = new StackRevisions(State, stack).Newest!;
        var outcome = revision.Deployment! with
        {
            State = succeeds ? DeploymentState.Succeeded : DeploymentState.Failed, WasReady = succeeds,
        };
        return _rig.Host.ApplyAsync(Change.Update(revision with { Deployment = outcome, HasFailed = !succeeds }));
    }

    private void PushToRegistry(byte version, int year)
    {
        _registry.Created = $"{year}-01-01T00:00:00.123456789Z";
        if (_versionsByDigest.FirstOrDefault(pair => pair.Value == version).Key is { } digest)
            _registry.Retag("web", "1", digest);
        else
            _versionsByDigest[_registry.Push("web", "1", [("x", [version])], "linux/amd64")] = version;
    }

    private async Task<string> PushAsync(string tag, byte version, string origin)
    {
        Assert.That(ImageName.TryParse($"{tag}@{PushedReference.DigestOf([version])}", out var name));
        _versionsByDigest[name!.Digest] = version;
        var request = ImageCatalog.ImportRequest(State, name, ++_taggedAt, _statesOrigin ? origin : "");
        var platform = new Platform { Os = "linux", Architecture = "amd64" };
        await ReportAsync([new(request.Image, request.TaggedAt, 1, platform) { Signature = request.Signature }]);
        return request.Image;
    }

    private Task UntagAsync() => ReportAsync(ImageCatalog.Copies(State).Select(copy => copy.Image with { TaggedAt = 0 }));

    private Task ReportAsync(IEnumerable<PushedImage> images)
    {
        var node = State.Node(FakeNode.Id)!;
        var labels = node.Description.EngineLabels.SetItems(images.Select(image => image.ToLabel()));
        return _rig.Host.ApplyAsync(Change.Update(node with { Description = node.Description with { EngineLabels = labels } }));
    }
}
