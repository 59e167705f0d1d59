using Orchestrator.Api.Doctor;
using Orchestrator.Api.Images;
using Orchestrator.Api.Services;
using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Registries;
using Orchestrator.Security;
using Orchestrator.Store;
using Orchestrator.Tests.Builders;

namespace Orchestrator.Tests.Api;

/// <summary>What the managers decide from the images and disks that nodes report.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PushedImageTests
{
    private static readonly string First = "app:1@" + PushedReference.DigestOf([1]);
    private static readonly string Second = "app:1@" + PushedReference.DigestOf([2]);

    private readonly ControlPlane _plane = new();

    [Test]
    public void A_tag_resolves_to_its_latest_push_even_if_that_node_is_down()
    {
        AddNode("a", Copy(First, 10));
        AddNode("b", Copy(First, 0), Copy(Second, 20));
        _plane.SetNodeState("b", NodeState.Down);
        Assert.That(Resolve("docker.io/library/app:1"), Is.EqualTo(Second));
        Assert.That(Resolve(First), Is.EqualTo(First));
        Assert.That(Resolve("app"), Is.Null);
    }

    [Test]
    public void Only_a_node_whose_task_lacks_the_image_needs_a_copy()
    {
        AddNode("a", Copy(First, 10));
        AddNode("b");
        AddService(First, 2);
        Assert.That(ImageCatalog.Missing(_plane.State), Is.EqualTo(new[] { (new NodeId("b"), First) }));
        _plane.Converge();
        Assert.That(ImageCatalog.Missing(_plane.State), Is.Empty);
    }

    [Test]
    public void The_image_of_a_kept_revision_is_needed()
    {
        AddNode("a");
        _plane.UpdateService(AddService(First, 1), spec => WithImage(spec, Second), template: true);
        _plane.Converge();
        Assert.That(ImageCatalog.Needed(_plane.State), Is.EquivalentTo(new[] { First, Second }));
    }

    [Test]
    public void The_latest_push_of_a_deployed_tag_is_kept_for_its_deployment()
    {
        AddNode("a", Copy(First, 0), Copy(Second, 20), Copy("other:1@" + PushedReference.DigestOf([3]), 30));
        AddService(First, 1);
        Assert.That(ImageCatalog.AwaitingDeployment(_plane.State), Is.EqualTo(new[] { Second }));
    }

    [Test]
    public async Task A_deploy_webhook_resolves_a_pushed_tag_and_the_API_hides_the_nodes_report()
    {
        await using var host = await ApiHost.StartManagerAsync();
        var copy = Copy(Second, 20) with { Signature = TagSignature.Sign(host.State.Cluster, Second, 20) };
        await host.ApplyAsync(Change.Create(AddNode("a", copy) with { Meta = ApiHost.Now() }));
        await host.PostAsync("/services/create", $$"""{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{First}}"} } }""");
        await host.PostAsync("/service-hooks/create?service=web", "");
        var update = new ImageUpdate(host.Context.Manager!, host.Context.Registries);
        Assert.That((await update.RunAsync(host.State.ServiceHooks.Values.Single(), "", "", default)).Image, Is.EqualTo(Second));
        Assert.That((await host.GetAsync("/nodes/a")).Body, Does.Contain("\"Hostname\":\"a\"").And.Not.Contain(PushedImage.LabelPrefix));
    }

    [Test]
    public void An_update_does_not_stop_a_task_that_a_full_disk_cannot_replace()
    {
        AddNode("a");
        var service = AddService("nginx:1", 1);
        _plane.Converge();
        var running = _plane.Running(service).Single().Id;
        ChangeLabels("a", labels => labels.Add(LabelNames.DiskFull, "no space"));
        _plane.UpdateService(service, spec => WithImage(spec, "nginx:2"), template: true);
        _plane.Converge();
        Assert.That(_plane.State.Task(running)!.Status.State, Is.EqualTo(TaskState.Running));
    }

    [Test]
    public void Older_and_process_nodes_get_neither_pushed_images_nor_their_tasks()
    {
        var older = _plane.AddNode("a", node => node with { Description = node.Description with { Runtime = "docker" } });
        var process = _plane.AddNode("b", node => node with { Description = node.Description with { Runtime = "process" } });
        Assert.That(ImageCatalog.SkipReason(older), Is.EqualTo("the node runs an older version of swarmnet"));
        Assert.That(ImageCatalog.SkipReason(process), Is.EqualTo("the node runs tasks as processes"));
        Assert.That(_plane.Wanted(AddService(First, 1)).Single().Status.Error, Does.Contain("pushed images not supported on 2 nodes"));
    }

    [Test]
    public void A_node_of_another_platform_is_skipped() => Assert.That(
        ImageCatalog.SkipReason(AddNode("a"), new ImagePlatform("arm64", "linux", "")),
        Is.EqualTo("the image is for linux/arm64, but the node is linux/amd64"));

    [Test]
    public void A_node_with_too_many_pushed_images_is_collected([Values(0, 1)] int excess)
    {
        var copies = Enumerable.Range(0, PushedImage.CollectAbove + excess)
            .Select(number => Copy("app:1@" + PushedReference.DigestOf([(byte)number]), 0));
        Assert.That(ImageCatalog.NeedsCollection(AddNode("a", [.. copies])), Is.EqualTo(excess > 0));
    }

    [Test]
    public void A_node_with_a_full_disk_keeps_its_tasks_and_takes_no_new_ones_until_it_recovers()
    {
        AddNode("a");
        var service = AddService("nginx", 1);
        _plane.Converge();
        var running = _plane.Running(service).Single().Id;
        ChangeLabels("a", labels => labels.Add(LabelNames.DiskFull, "no space"));
        _plane.Scale(service, 2);
        _plane.Converge();
        Assert.That(_plane.Running(service).Single().Id, Is.EqualTo(running));
        Assert.That(_plane.Wanted(service).Single(task => task.NodeId is null).Status.Error, Does.Contain("disk full on 1 node"));
        Assert.That(DiskDiagnosis.Of(_plane.State, null).Single().What, Is.EqualTo("the disk of node a is full: no space"));
        ChangeLabels("a", labels => labels.Remove(LabelNames.DiskFull));
        _plane.Converge();
        Assert.That(_plane.Running(service), Has.Length.EqualTo(2));
    }

    [Test]
    public void A_node_cannot_claim_a_tag_that_no_manager_gave_it()
    {
        _plane.AddCluster();
        var withoutKey = Copy(Second, 30);
        _plane.ChangeCluster(cluster => cluster with { CaKey = "secret" });
        AddNode("a", Copy(First, 20));
        AddNode("b", withoutKey);
        AddNode("c", Copy(Second, 10) with { TaggedAt = 30 });
        AddNode("d", Copy(First, 20) with { Reference = Second.Replace("app", "nginx", StringComparison.Ordinal) });
        Assert.That(Resolve("app:1"), Is.EqualTo(First));
        Assert.That(Resolve("nginx:1"), Is.Null);
    }

    private PushedImage Copy(string reference, long taggedAt) =>
        new(reference, taggedAt, 1, new Platform()) { Signature = TagSignature.Sign(_plane.State.Cluster, reference, taggedAt) };

    private static ServiceSpec WithImage(ServiceSpec spec, string image) =>
        spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = image } } };

    private string? Resolve(string image) =>
        ImageName.TryParse(image, out var name) ? ImageCatalog.Resolve(_plane.State, name)?.Image.Reference : null;

    private ServiceId AddService(string image, int replicas)
    {
        var service = _plane.AddService("web", replicas, spec => WithImage(spec, image));
        _plane.Settle();
        return service;
    }

    private Node AddNode(string name, params PushedImage[] copies) => _plane.AddNode(name, node => node with
    {
        Description = node.Description with
        {
            Runtime = "docker",
            EngineLabels = StringMap.Empty.Add(PushedImage.SupportLabel, "true").AddRange(copies.Select(copy => copy.ToLabel())),
        },
    });

    private void ChangeLabels(
        string name, Func<ImmutableSortedDictionary<string, string>, ImmutableSortedDictionary<string, string>> change) =>
        _plane.ChangeNode(name, node => node with
        {
            Description = node.Description with { EngineLabels = change(node.Description.EngineLabels) },
        });
}
