using Orchestrator.Control.Volumes;
using Orchestrator.Core.Templating;

namespace Orchestrator.Tests.Unit.Templating;

internal sealed class PodTemplateTests
{
    private const string All = "{{.Task.Ordinal}} {{.Task.IP}} {{.Node.IP}} {{.Service.Namespace}}";

    [Test]
    public void The_fields_describe_the_task()
    {
        Assert.That(Expand(Assignments.Networked(3) with { Namespace = "shop" }), Is.EqualTo("2 10.0.1.5 192.0.2.1 shop"));
        Assert.That(Expand(Assignments.Of() with { Slot = 0 }), Is.EqualTo("0 192.0.2.1 192.0.2.1 default"));

        static string Expand(Assignment task) =>
            TemplateExpander.Expand(All, TemplateContext.Of(task, new NodeDescription()) with { NodeAddress = "192.0.2.1" });
    }

    [Test]
    public void An_ordinal_gives_a_volume_per_slot_and_an_address_gives_no_lasting_name()
    {
        var mount = Volume("{{.Service.Namespace}}-{{.Task.Ordinal}}");
        var spec = new ServiceSpec
        {
            Name = "db", Namespace = "shop",
            Template = new() { Container = new() { Image = "a", Mounts = [mount, Volume("v{{.Task.IP}}")] } },
        };
        Assert.That(VolumeMounts.Of(spec, new ServiceId("s1"), slot: 2).Single().Name, Is.EqualTo(EngineNames.Of("shop", "shop-1")));
        Assert.That(VolumeMounts.IsPerSlot(mount));
    }

    private static Mount Volume(string source) => new() { Type = MountType.Volume, Source = source, Target = "/data" };
}
