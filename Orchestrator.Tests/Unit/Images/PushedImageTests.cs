using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Leader.Images;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Images;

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
        Assert.That(ImageCatalog.AwaitedByTasks(_plane.State), Is.EqualTo(new[] { (new NodeId("b"), First) }));
        _plane.Converge();
        Assert.That(ImageCatalog.AwaitedByTasks(_plane.State), Is.Empty);
    }

    [Test]
    public void The_image_of_a_kept_revision_is_needed()
    {
        AddNode("a");
        _plane.UpdateService(AddService(First, 1), spec => WithImage(spec, Second), template: true);
        _plane.Converge();
        Assert.That(ImageCatalog.NeededImages(_plane.State), Is.EquivalentTo(new[] { First, Second }));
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
        Assert.That((await update.RunAsync(host.State.DeployWebhooks.Values.Single(), "", "", default)).Image, Is.EqualTo(Second));
        Assert.That((await host.GetAsync("/nodes/a")).Body, Does.Contain("\"Hostname\":\"a\"").And.Not.Contain(PushedImage.LabelPrefix));
    }

    [Test]
    public void On_a_full_disk_an_update_stops_a_task_only_when_its_replacement_is_prepared()
    {
        AddNode("a");
        var service = AddService("nginx:1", 1);
        _plane.Converge();
        var running = _plane.Running(service).Single().Id;
        ChangeLabels("a", labels => labels.Add(LabelNames.DiskFull, "no space"));
        _plane.UpdateService(service, spec => WithImage(spec, "nginx:2"), template: true);
        _plane.Settle();
        Assert.That(_plane.State.Task(running)!.Desired, Is.EqualTo(TaskState.Running));
        _plane.Converge();
        Assert.That(_plane.Running(service).Single().Id, Is.Not.EqualTo(running));
    }

    [Test]
    public void Outdated_and_process_nodes_get_no_pushed_images()
    {
        var outdated = _plane.AddNode("a", node => node with { Description = node.Description with { Runtime = "docker", DaemonVersion = "0.5.0" } });
        var process = _plane.AddNode("b", node => node with { Description = node.Description with { Runtime = "process" } });
        Assert.That(ImageCatalog.SkipReason(outdated), Is.EqualTo($"the node {outdated.OutdatedReason}"));
        Assert.That(ImageCatalog.CanSend(outdated), "it may have the only copy");
        Assert.That(ImageCatalog.SkipReason(process), Is.EqualTo("the node runs tasks as processes"));
        Assert.That(_plane.Wanted(AddService(First, 1)).Single().Status.Error, Does.Contain("pushed images not supported on 1 node"));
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
        Assert.That(ImageCatalog.NeedsGarbageCollection(AddNode("a", [.. copies])), Is.EqualTo(excess > 0));
    }

    [Test]
    public void A_task_restarts_on_a_full_disk_only_if_no_other_node_can_run_it([Values] bool hasOtherNode)
    {
        AddNode("a");
        var service = AddService("nginx", 1);
        _plane.Converge();
        if (hasOtherNode)
            AddNode("b");
        ChangeLabels("a", labels => labels.Add(LabelNames.DiskFull, "no space"));
        _plane.Report(_plane.Running(service).Single(), TaskState.Failed, "exit 1");
        _plane.Converge();
        _plane.Advance(TimeSpan.FromMinutes(1));
        _plane.Converge();
        Assert.That(_plane.Running(service).Single().NodeId!.Value.Value, Is.EqualTo(hasOtherNode ? "b" : "a"));
    }

    [Test]
    public void The_last_copy_of_a_needed_image_gets_a_spare()
    {
        var image = "app:1@" + PushedReference.DigestOf([1]);
        AddNode("a", Copy(image, 1));
        AddNode("b");
        Assert.That(ImageCatalog.NeededReplications(_plane.State), Is.Empty);
        AddService(image, 0);
        Assert.That(ImageCatalog.NeededReplications(_plane.State), Is.EqualTo(new[] { (new NodeId("b"), image) }));
        AddNode("c", Copy(image, 1));
        Assert.That(ImageCatalog.NeededReplications(_plane.State), Is.Empty);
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
        Assert.That(NodeProblems.Of(_plane.State, new()).Single().Finding.Summary, Is.EqualTo("the disk of node a is full: no space"));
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

    [Test]
    public async Task The_manager_pins_a_pushed_tag_and_an_unchanged_update_keeps_the_template()
    {
        await using var host = await ApiHost.StartManagerAsync();
        var copy = Copy(First, 20) with { Signature = TagSignature.Sign(host.State.Cluster, First, 20) };
        await host.ApplyAsync(Change.Create(AddNode("a", copy) with { Meta = ApiHost.Now() }));
        await host.PostAsync("/services/create", Body("app:1"));
        var created = Web();
        Assert.That(created.Spec.Template.Container.Image, Is.EqualTo(First));

        var planned = ServiceWrites.PlanUpdate(host.Context.Manager!, created, WithImage(created.Spec, "app:1")).Service;
        Assert.That(planned.TemplateRevision, Is.EqualTo(created.TemplateRevision));
        Assert.That((await UpdateAsync("app:1")).TemplateRevision, Is.EqualTo(created.TemplateRevision));
        Assert.That((await UpdateAsync("nginx:1")).Spec.Template.Container.Image, Is.EqualTo("nginx:1"));
        Assert.That((await UpdateAsync("app:1")).Spec.Template.Container.Image, Is.EqualTo(First));

        static string Body(string image) => $$"""{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } }""";

        Service Web() => host.State.ServiceNamed("web")!;

        async Task<Service> UpdateAsync(string image)
        {
            var answer = await host.PostAsync($"/services/web/update?version={Web().Meta.Version}", Body(image));
            Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
            return Web();
        }
    }

    [Test]
    public void A_push_does_not_change_a_service_that_already_has_the_unpinned_tag()
    {
        AddNode("a", Copy(First, 10));
        var service = AddService("app:1", 1);
        var spec = _plane.State.Service(service)!.Spec;
        Assert.That(ImageTag.Pin(_plane.State, spec, spec), Is.SameAs(spec));
    }

    [Test]
    public void The_pushed_image_of_a_sidecar_is_pinned_copied_and_kept()
    {
        AddNode("a", Copy(First, 10));
        AddNode("b");
        var sidecar = new PodContainer { Name = "log", Kind = PodContainerKind.Sidecar, Container = new() { Image = "app:1" } };
        _plane.AddService("web", 2, spec => ImageTag.Pin(_plane.State, spec with
        {
            Template = new() { Container = new() { Image = "web:1" }, Pod = new() { Containers = [sidecar] } },
        }, stored: null));
        _plane.Settle();
        Assert.That(ImageCatalog.AwaitedByTasks(_plane.State), Is.EqualTo(new[] { (new NodeId("b"), First) }));
        Assert.That(ImageCatalog.AwaitingDeployment(_plane.State), Is.EqualTo(new[] { First }));
    }

    [Test]
    public Task Nodes_that_never_reply_do_not_starve_the_collection_of_others()
    {
        foreach (var name in Enumerable.Range(0, 13).Select(number => $"n{number}"))
        {
            AddNode(name);
            ChangeLabels(name, labels => labels.Add(LabelNames.DiskPressure, "low"));
        }
        return WithLoopAsync((nodes, time) => Eventually.True("a request to each node", () =>
        {
            time.Advance(TimeSpan.FromMinutes(10));
            return nodes.Opened.DistinctBy(opened => opened.Node).Count() == 13;
        }));
    }

    [Test]
    public Task A_copy_that_no_task_needs_is_cancelled()
    {
        AddNode("a", Copy(First, 10));
        AddNode("b");
        var service = AddService(First, 2);
        return WithLoopAsync(async (nodes, time) =>
        {
            await Eventually.True("the export request", () => !nodes.Opened.IsEmpty);
            _plane.Scale(service, 0);
            _plane.Settle();
            await Eventually.True("the end of the export", () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100)); // too slowly to reach the export's timeout
                return nodes.Opened.First().Stream.Disposed.IsCompleted;
            });
        });
    }

    [TestCase(false, 15)]
    [TestCase(true, 2)]
    public async Task A_copy_ends_when_its_source_stalls(bool replies, int minutes)
    {
        var (source, time) = (ImageCatalog.CopiesOn(AddNode("a", Copy(First, 10))).Single(), new FakeTimeProvider());
        var nodes = new StalledNodes(replies);
        var copying = new NodeImages(nodes, time).CopyAsync(source.Node.Id, First, new NodeId("b"), new() { Operation = ImageOperation.Import }, default);
        time.Advance(TimeSpan.FromMinutes(minutes)); // the streams complete synchronously up to the stall
        Assert.That((await copying.WaitAsync(Eventually.Patience)).Error, Does.Contain($"the source sent nothing for {minutes} minutes"));
    }

    private async Task WithLoopAsync(Func<StalledNodes, FakeTimeProvider, Task> test)
    {
        var (nodes, time) = (new StalledNodes(replies: false), new FakeTimeProvider());
        using var stop = new CancellationTokenSource();
        var loop = new ImageLoop(_plane.Store, new StoreProposer(_plane.Store), nodes, time, NullLogger.Instance).RunAsync(stop.Token);
        try
        {
            await test(nodes, time);
        }
        finally
        {
            await stop.CancelAsync();
            await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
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

    /// <summary>Nodes that send at most their first reply. Only a probe's stream ends.</summary>
    private sealed class StalledNodes(bool replies) : INodeStreams
    {
        public ConcurrentQueue<(NodeId Node, NodeStream Stream)> Opened { get; } = new();

        public async Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
        {
            var pipe = new Pipe();
            await using var agent = new NodeStream(pipe.Writer.AsStream(leaveOpen: true));
            if (replies)
                await FrameStream.WriteFrameAsync(agent, new ImageReply(), ct);
            if (request is ImageStreamRequest { Operation: ImageOperation.Probe })
                await agent.CompleteWritesAsync(ct);
            var stream = new NodeStream(new SplitStream(pipe.Reader.AsStream()));
            Opened.Enqueue((node, stream));
            return stream;
        }
    }

    private sealed class SplitStream(Stream input) : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);
    }
}
