using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>Which image a tag means after a build, in the stack that has built it and elsewhere.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BuiltTagTests
{
    private readonly Dictionary<string, byte> _versionsByDigest = [];
    private DeploymentRig _rig = null!;
    private RegistryServer _registry = null!;
    private string _tag = "";
    private bool _isShared;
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
    [TestCase("build:1 push:2 deploy:2 rollback deploy:1 always:2")]
    [TestCase("build:1 build:2 push:3 rollback deploy:1")]
    [TestCase("build:1 build:2 rollback deploy:1 always:2")]
    [TestCase("build:1 staging:2 deploy:1 always:1 push:3 deploy:3 staging:4 deploy:3")]
    [TestCase("build:1 staging:2 push:2 deploy:2")]
    [TestCase("build:1 push:2 staging:3 deploy:2")]
    [TestCase("build:1 failed:2 deploy:1 interrupted:3 deploy:1 push:4 deploy:4")]
    [TestCase("push:1 deploy:1 failed:2 deploy:1")]
    [TestCase("build:1 failed:2 other-service deploy:1")]
    [TestCase("build:1 registry:2 changed:1 deploy:2 deploy:2 always:2 build:3 deploy:3")]
    [TestCase("registry:1 build:2 deploy:2 registry:3 deploy:3 registry:1 deploy:1")]
    [TestCase("build:1 registry:2 build:1 deploy:1")]
    [TestCase("build:1 registry:2 deploy:2 rollback deploy:1 registry:3 deploy:3")]
    [TestCase("build:1 registry:2 deploy:2 registry:3 deploy:3 rollback deploy:2 always:3")]
    [TestCase("registry:1 build:2 untag deploy:1 rollback deploy:2")]
    [TestCase("registry:1 down build:2 deploy:2 up deploy:2 created-later:3 deploy:3")]
    [TestCase("registry:1 build:2 expire staging:3 deploy:2 registry:4 deploy:4")]
    [TestCase("build:1 staging:2 remove deploy:1 remove push:3 deploy:3", Description = "a build outlives its stack")]
    [TestCase("push:1 build:2 staging:3 docker:2 update:2 hook:2 push:4 docker:4")]
    [TestCase("build:1 push:2 hook:2 build:3 registry:4 hook:4")]
    [TestCase("build:1 build:2 hot-fix:1 deploy:2 push:3 changed:2")]
    [Category("Slow")]
    public Task In_its_stack_a_tag_means_the_newest_of_build_push_and_registry(string story) => RunAsync(story);

    [TestCase("staging:1 deploy:1 staging:2 deploy:2 staging:3 update:3 staging:4 hook:4 job:4")]
    [TestCase("push:1 staging:2 job:1 deploy:1")]
    [TestCase("staging:1 deploy:1 push:2 deploy:2 staging:3 deploy:2 docker:2")]
    [TestCase("registry:1 deploy:1 staging:2 deploy:1 job:2 docker:1 registry:3 update:3 registry:4 hook:4 registry:5 deploy:5")]
    [TestCase("push:1 deploy:1 shared staging:2 deploy:1 update:1 hook:1", Description = "an older client moves the tag")]
    [Category("Slow")]
    public Task Elsewhere_a_tag_means_the_push_or_else_the_latest_build(string story) => RunAsync(story);

    [TestCase("shared older build:1 staging:2 upgrade deploy:1 push:3 deploy:3")]
    [TestCase("shared build:1 build:2 rollback upgrade deploy:1 remove deploy:2")]
    [TestCase("shared build:1 baseline upgrade deploy:1 registry:2 deploy:2")]
    [TestCase("build:1 staging:2 deploy:1 upgrade remove deploy:1")]
    [TestCase("staging:1 deploy:1 upgrade staging:2 deploy:2", Description = "a stack that never builds follows the tag")]
    [Category("Slow")]
    public Task The_builds_in_older_revisions_become_records(string story) => RunAsync(story);

    [Test]
    public async Task Building_the_same_image_after_the_upgrade_keeps_its_name()
    {
        await RunAsync("shared build:1 upgrade");
        _isShared = false;
        await RunAsync("build:1");
        Assert.That(State.ServiceNamed("shop_web")!.Spec.Template.Container.Image, Does.StartWith($"{_tag}@"));
    }

    [TestCase("build:1 registry:2 deploy:2 down")]
    [TestCase("registry:2 deploy:2 staging:3 down")]
    public async Task A_failed_lookup_fails_for_a_tag_that_came_from_the_registry(string story)
    {
        await RunAsync(story);
        foreach (var command in (string[])["stack deploy -d -c - shop", $"service update -d --image {_tag} shop_web"])
        {
            var outcome = await _rig.RunAsync(command, File);
            Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Failed), outcome.Error);
            Assert.That(outcome.Error, Does.Contain("add --resolve-image changed"));
        }
        await RunAsync("changed:2");
    }

    [Test]
    public async Task A_new_tag_of_a_pushed_repository_is_no_other_stacks_build()
    {
        await RunAsync("push:1 deploy:1");
        _tag = $"{_registry.Host}/web:2";
        await RunAsync("staging:2");
        Assert.That((await _rig.RunAsync("stack deploy -d -c - shop", File)).Error, Does.Contain("is a build of another stack"));
        Assert.That(DeployedVersion(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_service_with_host_access_gets_only_a_trusted_build_of_its_stack([Values] bool isTrusted)
    {
        _rig.User = isTrusted ? null : await _rig.Host.CreateUserAsync("ann", "deployer:blue");
        await RunAsync("build:1 remove");
        await _rig.Host.ApplyAsync([.. State.Revisions.Values.Select(Change.Delete)]); // as the leader does
        _rig.User = null;
        var outcome = await _rig.RunAsync("stack deploy -d -c - shop", DeploymentRig.Compose($"web: image: '{_tag}', cap_add: [SYS_ADMIN]"));
        Assert.That(State.Services, Has.Count.EqualTo(isTrusted ? 1 : 0), outcome.Error);
        Assert.That(outcome.Error.Contains("no user with host permissions", StringComparison.Ordinal), Is.Not.EqualTo(isTrusted));
    }

    [Test]
    public async Task A_renamed_service_is_recognized_although_its_image_has_another_name()
    {
        await RunAsync("push:1");
        await _rig.OkAsync("stack deploy -d -c - shop", With("db"));
        await RunAsync("build:2");
        Assert.That((await _rig.RunAsync("stack deploy -d -c - shop", With("pg"))).Error, Does.Contain("If you renamed the service, add --prune"));

        string With(string name) => DeploymentRig.Compose($"{name}: image: '{_tag}', volumes: ['data:/d']") + "volumes: {data: }";
    }

    [Test]
    public async Task An_unpinned_image_of_another_stack_does_not_become_the_own_build()
    {
        await _rig.OkAsync("stack deploy -d --resolve-image never -c - trial", File);
        await RunAsync("build:1");
        Assert.That((await _rig.RunAsync("stack deploy -d --images-from blue/trial -c - shop", File)).Error, Does.Contain("has not pinned"));
    }

    [Test]
    public async Task A_stack_that_keeps_a_build_is_not_called_up_to_date()
    {
        await RunAsync("build:1");
        var outcome = await _rig.RunAsync("stack deploy -d -c - shop", File);
        Assert.That(outcome.Error, Does.Contain("earlier builds: shop_web").And.Not.Contain("up to date"));
    }

    [Test]
    public async Task A_deployment_without_a_build_sends_one_request()
    {
        await RunAsync("build:1");
        List<string> paths = [];
        _rig.Intercept = (request, send) =>
        {
            paths.Add(request.RequestUri!.AbsolutePath);
            return send();
        };
        await _rig.RunAsync("stack diff -c - shop", File);
        Assert.That(paths, Has.One.Items.And.All.EndWith("/plan"));
    }

    [TestCase("shop/web", null, false)]
    [TestCase("shop/web", "ann", false)]
    [TestCase("shop/web", "shop", true)]
    [TestCase("docker.io/shop/web", null, true)]
    public void Docker_Hub_is_watched_only_for_a_name_that_is_the_users(string tag, string? user, bool isWatched) =>
        Assert.That(HubTag(tag).WatchesRegistry(new() { User = user }), Is.EqualTo(isWatched));

    [Test]
    public async Task Docker_Hub_is_watched_for_a_tag_that_the_stack_has_taken_from_there()
    {
        await _rig.OkAsync("stack deploy -d -c - shop", DeploymentRig.Compose($"web: image: 'shop/web:1@sha256:{1:x64}'"));
        Assert.That(HubTag("shop/web:1").WatchesRegistry(login: null));
    }

    [Test]
    public async Task The_route_of_older_clients_reports_a_changed_tag()
    {
        await RunAsync("build:1 push:2");
        var images = await _rig.Host.GetAsync($"/ns/blue/swarmnet/v1/stacks/shop/images?resolve={_tag}");
        var image = images.Json[0]!;
        Assert.That(
            ((bool?)image["TagBuilt"], (bool?)image["TagChanged"], (string?)image["Image"]),
            Is.EqualTo((true, true, $"{_tag}@{PushedReference.DigestOf([2])}")));
    }

    private BuiltTag HubTag(string tag) => ImageName.TryParse(tag, out var name)
        ? new(State, new(name, "shop_web", StringMap.Empty.Add(StackLabels.Namespace, "shop")))
        : throw new ArgumentException(tag, nameof(tag));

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
                case "other-service":
                    await _rig.OkAsync("stack deploy -d --resolve-image never -c - shop", DeploymentRig.Compose("db:"));
                    await FinishAsync("shop");
                    break;
                case "interrupted": await PushAsync(PrivateImages.NameOf("blue", _tag), version, TagOrigins.Build); break;
                case "push": await PushAsync(_tag, version, TagOrigins.Push); break;
                case "untag": await UntagAsync(); break;
                case "registry": PushToRegistry(version, year: 2001); break;
                case "created-later": PushToRegistry(version, year: 2999); break;
                case "down": _registry.Instead = http => Task.FromResult(http.Response.StatusCode = 503); break;
                case "up": _registry.Instead = null; break;
                case "shared": _isShared = true; break;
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
                case "remove": await _rig.OkAsync("stack rm -d shop"); break;
                case "baseline": // as version 0.6 stores it: the registry lacked the tag
                    var newest = new StackRevisions(State, "shop").Newest!;
                    TagBaseline baseline = new() { Tag = _tag, Image = newest.BuiltImages[0], RegistryDigest = "", At = newest.Meta.CreatedAt };
                    await _rig.Host.ApplyAsync(Change.Update(newest with { TagBaselines = [baseline] }));
                    break;
                case "upgrade": await UpgradeAsync(); break;
                case "hot-fix":
                    var old = $"{PrivateImages.NameOf("blue", _tag)}@{PushedReference.DigestOf([version])}";
                    await _rig.OkAsync($"service update -d --image {old} shop_web");
                    await _rig.OkAsync("stack deploy -d -c - shop shop_other", File + "  other: {image: /bin/other}");
                    await FinishAsync("shop");
                    Assert.That((await _rig.RunAsync("stack diff -c - shop", File)).ExitCode, Is.EqualTo(ExitCode.Changes));
                    break;
                case "update" or "docker" or "hook" or "job":
                    await RequestTagAsync(step[..^2]);
                    Assert.That(DeployedVersion(step[..^2] == "job" ? "once" : "shop_web"), Is.EqualTo(version), step);
                    break;
                default: throw new ArgumentException(step, nameof(story));
            }
        }
    }

    /// <summary>Replaces the build records, which version 0.6 lacked, with those that the migration derives.</summary>
    private async Task UpgradeAsync()
    {
        await _rig.Host.ApplyAsync([.. _rig.Host.State.All(StoredKinds.Builds).Values.Select(Change.Delete)]);
        var migration = OlderState.MigrationFrom(OlderState.OfVersion06, _rig.Host.State, default);
        await _rig.Host.ApplyAsync([.. migration.Changes]);
    }

    private byte DeployedVersion(string service = "shop_web") =>
        _versionsByDigest[DeployedImages.DigestOf(State.ServiceNamed(service)!.Spec.Template.Container.Image)];

    private async Task RequestTagAsync(string how)
    {
        if (how is "job" or "update")
            await _rig.OkAsync(how == "job" ? $"service create -d --name once {_tag}" : $"service update -d --image {_tag} shop_web");
        else if (how == "hook")
            await new ImageUpdate(_rig.Host.Context.Manager!, _rig.Host.Context.Registries).RunAsync(
                new() { Id = new("hook"), ServiceId = State.ServiceNamed("shop_web")!.Id }, "", "", default);
        else // as docker stack deploy
        {
            var digest = (await _rig.Host.GetAsync($"/ns/blue/distribution/{_tag}/json")).Json["Descriptor"]!["digest"];
            var service = (await _rig.Host.GetAsync("/ns/blue/services/shop_web")).Json;
            service["Spec"]!["TaskTemplate"]!["ContainerSpec"]!["Image"] = $"{_tag}@{digest}";
            var response = await _rig.Host.PostAsync(
                $"/ns/blue/services/shop_web/update?version={service["Version"]!["Index"]}", service["Spec"]!.ToJsonString());
            Assert.That(response.Status, Is.EqualTo(200), response.Body);
        }
    }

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
        var image = await PushAsync(_isShared ? _tag : PrivateImages.NameOf("blue", _tag), version, TagOrigins.Build);
        if (_isShared)
        {
            await DeploySharedBuildAsync(stack, image);
            await FinishAsync(stack, succeeds);
            return;
        }
        _rig.Intercept = (request, send) =>
        {
            if (request.Content is null || !request.RequestUri!.AbsolutePath.EndsWith("/deploy", StringComparison.Ordinal))
                return send();
            var body = JsonNode.Parse(request.Content.ReadAsStream())!;
            body["BuiltImages"] = new JsonObject { [_tag] = new JsonObject { ["Digest"] = DeployedImages.DigestOf(image) } };
            request.Content = new StringContent(body.ToJsonString(), request.Content.Headers.ContentType);
            return send();
        };
        await _rig.OkAsync($"stack deploy -d -c - {stack}", File);
        _rig.Intercept = null;
        await FinishAsync(stack, succeeds);
    }

    private async Task DeploySharedBuildAsync(string stack, string image)
    {
        var response = await _rig.Host.PostAsync($"/ns/blue/swarmnet/v1/stacks/{stack}/deploy", $$"""
            {"BuiltImages":{"{{image}}":{} },"Namespaces":[{"Services":[{"Spec":{
              "Name":"{{stack}}_web","TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} },
              "Labels":{"{{StackLabels.Namespace}}":"{{stack}}","{{StackLabels.Image}}":"{{_tag}}"} } }]}]}
            """);
        Assert.That(State.ServiceNamed($"{stack}_web")?.Spec.Template.Container.Image, Is.EqualTo(image), response.Body);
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
