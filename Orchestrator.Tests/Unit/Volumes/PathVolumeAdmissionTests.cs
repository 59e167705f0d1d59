using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class PathVolumeAdmissionTests
{
    [Test]
    public void A_bind_mount_cannot_hide_the_volume_of_a_removed_stack([Values("", "blue")] string ns)
    {
        var cluster = new VolumeCluster();
        var name = EngineNames.Of(ns, "shop_path.data");
        cluster.AddToEngine("a", name, id: "copy");
        cluster.Plane.Apply(Change.Create(new Volume { Id = "copy", Name = name, EngineName = name, NodeId = new("a") }));
        var bind = new Mount { Type = MountType.Bind, Source = "/home/ann/shop/data", Target = "/data" };
        var spec = new ServiceSpec
        {
            Name = "shop_app", Namespace = ns, Labels = StringMap.Empty.Add(StackLabels.Namespace, "shop"),
            Template = new() { Container = new() { Image = "app", Mounts = [bind] } },
        };
        Assert.That(
            () => PathVolumeAdmission.Admit(cluster.State, [Change.Create(new Service { Id = new("app"), Spec = spec })], "Docker-Client/28"),
            Throws.Exception.With.Message.Contains("would hide the files"));
    }
}
