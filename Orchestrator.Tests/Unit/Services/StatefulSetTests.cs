using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Pods;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

internal sealed class StatefulSetTests
{
    /// <summary>The options of a StatefulSet without a claim, as version 0.3 stored them and as they are now.</summary>
    private const string Released = "exclusive=true", Current = "reschedule=never";

    [TestCase("{}", false)]
    [TestCase("{swarmnet.exclusive: 'true'}", true)]
    public void A_manifest_is_exclusive_only_by_its_annotation(string annotations, bool isExclusive)
    {
        var spec = ServiceSpecMapper.FromDto(Translated.Of($$"""
            apiVersion: apps/v1
            kind: StatefulSet
            metadata: { name: app, annotations: {{annotations}} }
            spec:
              serviceName: app
              selector: { matchLabels: { app: a } }
              template: { metadata: { labels: { app: a } }, spec: { containers: [{ name: m, image: app }] } }
            """).Service("app"));
        Assert.That(ServiceOptions.Exclusive.Of(spec), Is.EqualTo(isExclusive));
        Assert.That(ExclusiveServices.IsRequested(spec), Is.EqualTo(isExclusive));
    }

    [TestCase(false, Released)]
    [TestCase(true, Released, "reschedule=0s")]
    public void A_node_fences_a_pod_only_on_request(bool isFenced, params string[] options)
    {
        var (cluster, task) = Deploy(options);
        Assert.That(ServiceOptions.Exclusive.Read(cluster.AssignmentOf(task).ServiceLabels), Is.EqualTo(isFenced));
    }

    [Test]
    public void A_pod_on_an_unreachable_node_is_replaced_only_when_the_node_is_removed(
        [Values(Released, Current)] string option, [Values("wait", "update", "drain", "scale")] string operation)
    {
        var (cluster, task) = Deploy(option);
        var (service, node) = (task.ServiceId, task.NodeId!.Value);
        cluster.Set(NodeState.Down, node.Value);
        cluster.Plane.ChangeNode(node.Value, down => down with { Status = down.Status.AsFenced() });
        if (operation == "update")
            cluster.Update(service);
        if (operation == "drain")
            cluster.Set(Availability.Drain, node.Value);
        if (operation == "scale")
            cluster.Scale(service, 0);
        cluster.Scale(service, 1);
        cluster.Plane.Advance(2 * Defaults.OrphanAfter);
        cluster.Run();
        Assert.That(cluster.NodesOf(service), Is.Empty);

        cluster.Plane.Apply(Change.Delete(cluster.State.Node(node)!));
        cluster.Run();
        Assert.That(cluster.NodesOf(service), Has.Length.EqualTo(1));
    }

    [Test]
    public void Deploying_a_released_set_again_replaces_no_pod()
    {
        var (cluster, task) = Deploy(Released);
        var stored = cluster.State.SpecOf(task);
        Assert.That(TemplateIdentity.AreEquivalent(stored, Labelled(stored, [Current])), Is.True);
    }

    [TestCase(true, true, true)]
    [TestCase(true, false, false)]
    [TestCase(false, true, false)]
    public void Only_a_pod_with_an_emptyDir_restarts_in_place(bool isPod, bool hasScratch, bool restarts)
    {
        var cluster = new VolumeCluster();
        var service = cluster.Plane.AddService("app", 1, spec => VolumeCluster.Mounting(
            isPod ? Labelled(spec, []) : spec, hasScratch ? [PodScript.Scratch("d", "/d")] : []));
        cluster.Plane.Settle();
        var policy = InPlaceRestarts.PolicyOf(cluster.State, cluster.Plane.Wanted(service).Single());
        Assert.That(policy is not null, Is.EqualTo(restarts));
    }

    private static ServiceSpec Labelled(ServiceSpec spec, string[] options) =>
        spec with { Labels = PodScript.Options(options).Add(WorkloadLabels.Origin, "StatefulSet/app") };

    private static (VolumeCluster Cluster, ServiceTask Task) Deploy(params string[] options)
    {
        var cluster = new VolumeCluster();
        var service = cluster.Plane.AddService("app", 1, spec => Labelled(spec, options));
        cluster.Run();
        return (cluster, cluster.Plane.Running(service).Single());
    }
}
