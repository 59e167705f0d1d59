using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Store;

public sealed class FeatureIndexTests
{
    [Test]
    public void The_index_follows_creation_update_loading_and_removal()
    {
        var plane = new ControlPlane();
        var (allowList, autoscale) = (NetworkPolicyOptions.AllowFrom.Label, AutoscaleOptions.Policy.Label);
        plane.Apply(Change.Create(ServiceWith("a", allowList)), Change.Create(ServiceWith("b", "other")));
        Assert.That(KeysOf(FeatureIndex.WithAllowList(plane.State)), Is.EqualTo("a"));
        Assert.That(FeatureIndex.WithAllowList(plane.State.In("team")), Is.Empty);

        plane.Apply(Change.Update(ServiceWith("a", autoscale) with { Meta = plane.State.Services["a"].Meta }));
        Assert.That(FeatureIndex.WithAllowList(plane.State), Is.Empty);
        Assert.That(KeysOf(FeatureIndex.Autoscaled(plane.State)), Is.EqualTo("a"));

        var loaded = new StateBuilder(StateSnapshot.Empty, 2);
        loaded.Load([.. plane.State.Services.Values]);
        Assert.That(KeysOf(FeatureIndex.Autoscaled(loaded.Build(1))), Is.EqualTo("a"));

        plane.Apply(Change.Delete(plane.State.Services["a"]));
        Assert.That(plane.State.IndexEntries, Is.Empty);
    }

    [Test]
    public void A_new_service_affects_only_the_services_with_an_allow_list()
    {
        var plane = new ControlPlane();
        plane.Apply(Change.Create(ServiceWith("a", NetworkPolicyOptions.AllowFrom.Label)));
        var before = plane.State;
        plane.Apply(Change.Create(ServiceWith("b", "other")));
        Assert.That(NetworkPolicies.AffectedCallees(before, plane.State).Single(), Is.EqualTo("a"));
    }

    private static string KeysOf(IEnumerable<Service> services) => string.Join(' ', services.Select(one => one.Key));

    private static Service ServiceWith(string name, string label) => new()
    {
        Id = new ServiceId(name),
        Spec = new ServiceSpec
        {
            Name = name,
            Labels = StringMap.Empty.Add(label, "b"),
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app" } },
        },
    };
}
