using Orchestrator.Control.Images;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Images;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Images;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PeerImageTests
{
    private static readonly string Image = "reg.test:5000/team/app:1@sha256:" + new string('a', 64);

    private readonly ControlPlane _plane = new();

    [Test]
    public void A_node_stays_a_source_while_its_service_has_no_replicas()
    {
        AddNode("a");
        var web = _plane.AddService("web", 1, spec => WithImage(spec));
        _plane.Converge();
        _plane.Scale(web, 0);
        _plane.Converge();
        Assert.That(_plane.State.Tasks, Is.Empty);
        AddNode("b");
        AddNode("c");
        _plane.Scale(web, 3);
        _plane.Settle();
        Assert.That(Sources(web), Is.EqualTo(["a"]));
    }

    [Test]
    public void Only_the_same_service_supplies_its_image_and_only_to_its_nodes()
    {
        var web = StartOnAThenAssignToB();
        var other = _plane.AddService("other", 2, spec => WithImage(spec));
        _plane.Settle();
        AddNode("c");
        Assert.That(Sources(web), Is.EqualTo(["a"]));
        Assert.That(Sources(other), Is.Empty);
        Assert.That(Sources(web, target: "c"), Is.Empty);
        Assert.That(Sources(web, image: Image.Replace("app", "private", StringComparison.Ordinal)), Is.Empty);
    }

    [Test]
    public void An_outdated_node_or_another_platform_is_no_source([Values] bool isOutdated)
    {
        var web = StartOnAThenAssignToB();
        _plane.ChangeNode("a", node => node with
        {
            Description = isOutdated
                ? node.Description with { DaemonVersion = "0.5.0" }
                : node.Description with { Platform = new() { Os = "linux", Architecture = "aarch64" } },
        });
        Assert.That(Sources(web), Is.Empty);
    }

    [TestCase(NodeRole.Worker, 0)]
    [TestCase(NodeRole.Manager, 1)]
    public void Only_a_manager_supplies_a_service_with_host_access(NodeRole role, int sources)
    {
        var web = StartOnAThenAssignToB(new Mount { Type = MountType.Bind, Source = "/", Target = "/host" });
        _plane.ChangeNode("a", node => node with { Spec = node.Spec with { Role = role } });
        Assert.That(Sources(web), Has.Length.EqualTo(sources));
    }

    [TestCase("", "default")]
    [TestCase("red", "red")]
    public void A_copy_is_private_and_stays_while_its_original_is_needed(string space, string owner)
    {
        var tag = new PeerImage(new("s1"), Image).NameInEngine(space);
        Assert.That(PrivateImages.OwnerOf(tag), Is.EqualTo(owner));
        Assert.That((Unused(Image), Unused("other:1")), Is.EqualTo((0, 1)));
        var kept = new UsedImageIndex([new() { Image = Image, Service = "web" }]);
        Assert.That(kept.UseOf(new ListedImage("", [tag], []))?.Service, Is.EqualTo("web"));

        int Unused(string needed) => UnusedImages.Find(
            [new(tag, "id", default, CopyOf: ImageName.AsListedByEngine(Image))], [new() { ID = "id", RepoTags = [tag] }], [needed]).Count();
    }

    private static ServiceSpec WithImage(ServiceSpec spec, params Mount[] mounts) =>
        spec with { Template = spec.Template with { Container = new() { Image = Image, Mounts = [.. mounts] } } };

    private string[] Sources(ServiceId service, string target = "b", string? image = null) =>
    [
        .. PeerSources.For(_plane.State, _plane.State.Nodes[target], _plane.State.Service(service)!, image ?? Image, _plane.Now)
            .Nodes.Select(node => node.Id.Value),
    ];

    private ServiceId StartOnAThenAssignToB(params Mount[] mounts)
    {
        AddNode("a");
        var service = _plane.AddService("web", 1, spec => WithImage(spec, mounts));
        _plane.Converge();
        AddNode("b");
        _plane.Scale(service, 2);
        _plane.Settle();
        return service;
    }

    private void AddNode(string name) => _plane.AddNode(name, node => node with
    {
        Description = node.Description with
        {
            Runtime = "docker", EngineLabels = StringMap.Empty.Add(PushedImage.SupportLabel, "true").Add(PeerImage.SupportLabel, "true"),
        },
    });
}
