using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Tests.Unit.Deployments;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>The stack shop in the namespace blue takes the images of the stack trial in staging.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PromotedImageTests
{
    private const string Built = "services: {web: {build: .}, worker: {build: worker}}";
    private const string Promote = "stack deploy -d --images-from staging/trial -c - shop";

    private DeploymentRig _rig = null!;

    private StateSnapshot State => _rig.Host.State.In("blue");

    [SetUp]
    public async Task StartAsync()
    {
        _rig = await DeploymentRig.StartAsync();
        await _rig.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        await _rig.Host.CreateNamespaceAsync("staging");
        await StageAsync(1);
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task The_images_stay_for_deployments_and_rollbacks_after_their_namespace_is_removed()
    {
        await DeployAsync(Promote);
        await StageAsync(2);
        await DeployAsync("stack deploy -d -c - shop", Built.Replace("build: .", "build: ., init: true", StringComparison.Ordinal));
        Assert.That(ImageOf("shop_web"), Is.EqualTo(Staged("web", 1)));
        await DeployAsync(Promote);
        Assert.That(ImageOf("shop_worker"), Is.EqualTo(Staged("worker", 2)));

        await _rig.OkAsync("-n staging stack rm -d trial");
        await _rig.Host.ApplyAsync([.. _rig.Host.State.In("staging").Revisions.Values.Select(Change.Delete)]); // as the leader does
        await _rig.OkAsync("namespace rm staging");
        await DeployAsync("stack rollback -d shop");
        Assert.That(ImageOf("shop_web"), Is.EqualTo(Staged("web", 1)));
        await _rig.OkAsync("stack diff -c - shop", Built.Replace("build: .", "build: ., init: true", StringComparison.Ordinal));
        Assert.That(ImageCatalog.NeededImages(_rig.Host.State), Is.SupersetOf([Staged("web", 1), Staged("web", 2)]));

        await _rig.OkAsync("stack rm -d shop");
        await DeployAsync("stack deploy -d -c - shop");
        await _rig.OkAsync("service create -d --name once shop_web");
        Assert.That(new[] { ImageOf("shop_web"), ImageOf("once") }, Is.All.EqualTo(Staged("web", 2)));
    }

    [Test]
    public async Task The_same_content_under_another_name_replaces_no_task()
    {
        await DeployAsync(Promote);
        await _rig.Host.CreateNamespaceAsync("review");
        await StageAsync(1, "review");
        await DeployAsync("stack deploy -d --images-from review/trial -c - shop");
        Assert.That(State.ServiceNamed("shop_web")!.Revision, Is.EqualTo(1));
    }

    [Test]
    public async Task The_namespace_gets_no_other_version()
    {
        await DeployAsync(Promote);
        await StageAsync(2);
        foreach (var image in (string[])[Staged("web", 2), Staged("web", 2).Split('@')[0]])
            Assert.That(
                (await _rig.RunAsync($"service update -d --no-resolve-image --image {image} shop_web")).Error,
                Does.Contain("is private to namespace staging"));
    }

    [Test]
    public async Task The_other_namespace_can_still_build()
    {
        await DeployAsync(Promote);
        var response = await _rig.Host.PostAsync(
            "/ns/staging/swarmnet/v1/built-images/plan", $$"""{"Image":"{{Staged("web", 2)}}","IsBuild":true}""");
        Assert.That(response.Status, Is.EqualTo(200), response.Body);
    }

    [Test]
    public async Task Services_that_are_not_named_need_no_image()
    {
        await DeployAsync($"{Promote} web", "services: {web: {build: .}, other: {build: other}}");
        Assert.That(State.Services.Values.Select(service => service.Spec.Name), Is.EqualTo(["shop_web"]));
    }

    [Test]
    public async Task A_diff_shows_the_images()
    {
        await DeployAsync(Promote);
        await StageAsync(2);
        var outcome = await _rig.RunAsync("stack diff --images-from staging/trial -c - shop", Built);
        Assert.That((outcome.ExitCode, ImageOf("shop_web")), Is.EqualTo((ExitCode.Changes, Staged("web", 1))));
        Assert.That(outcome.Out, Does.Contain("Image"));
    }

    [TestCase("deployer:staging", true)]
    [TestCase("viewer:staging", false)]
    public async Task The_user_must_be_allowed_to_deploy_in_both_namespaces(string role, bool isAllowed)
    {
        _rig.User = await _rig.Host.CreateUserAsync("ann", "deployer:blue", role);
        var outcome = await _rig.RunAsync(Promote, Built);
        Assert.That(State.Services, Has.Count.EqualTo(isAllowed ? 2 : 0), outcome.Error);
        Assert.That(outcome.Error.Contains("in namespace staging", StringComparison.Ordinal), Is.Not.EqualTo(isAllowed));
    }

    [TestCase("staging/trail", Built, "has none of these services")]
    [TestCase("a/b/c", Built, "expected NAMESPACE/STACK")]
    [TestCase("staging/trial --build", Built, "mutually exclusive")]
    [TestCase("staging/trial", "services: {web: {build: .}, other: {build: other}}", "services.other: no image is specified")]
    public async Task A_refusal_changes_nothing(string source, string file, string error)
    {
        Assert.That((await _rig.RunAsync($"stack deploy -d --images-from {source} -c - shop", file)).Error, Does.Contain(error));
        Assert.That(State.Services, Is.Empty);
    }

    [Test]
    public async Task An_unfinished_update_is_no_source()
    {
        await StageAsync(2);
        var service = _rig.Host.State.In("staging").ServiceNamed("trial_web")!;
        await _rig.Host.ApplyAsync(Change.Update(service with { UpdateStatus = new() { State = UpdateState.Paused, From = 1 } }));
        Assert.That((await _rig.RunAsync(Promote, Built)).Error, Does.Contain("trial_web has not finished its update"));
    }

    private static string Staged(string service, byte version) =>
        $"swarmnet-ns_staging_trial_{service}:latest@{PushedReference.DigestOf([version, (byte)service.Length])}";

    private string ImageOf(string service) => State.ServiceNamed(service)!.Spec.Template.Container.Image;

    private async Task DeployAsync(string command, string file = Built)
    {
        await _rig.OkAsync(command, file);
        var revision = new StackRevisions(State, "shop").Newest!;
        await _rig.Host.ApplyAsync(Change.Update(
            revision with { Deployment = revision.Deployment! with { State = DeploymentState.Succeeded, WasReady = true } }));
    }

    private async Task StageAsync(byte version, string ns = "staging")
    {
        foreach (var name in (string[])["web", "worker"])
        {
            Assert.That(ImageName.TryParse(NameOf(name), out var image));
            var request = ImageCatalog.ImportRequest(State, image!, version, TagOrigins.Build);
            var (key, value) = new PushedImage(request.Image, version, 1, new() { Os = "linux", Architecture = "amd64" })
            {
                Signature = request.Signature,
            }.ToLabel();
            var node = State.Node(FakeNode.Id)!;
            await _rig.Host.ApplyAsync(Change.Update(
                node with { Description = node.Description with { EngineLabels = node.Description.EngineLabels.Add(key, value) } }));
        }
        await _rig.OkAsync(
            $"-n {ns} stack deploy -d -c - trial",
            DeploymentRig.Compose($"web: image: '{NameOf("web")}'", $"worker: image: '{NameOf("worker")}'"));
        foreach (var service in _rig.Host.State.In(ns).Services.Values)
            await _rig.Host.ApplyAsync(Change.Update(service with { UpdateStatus = null }));

        string NameOf(string service) => Staged(service, version).Replace("staging", ns, StringComparison.Ordinal);
    }
}
