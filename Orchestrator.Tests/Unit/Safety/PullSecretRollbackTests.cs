using Orchestrator.Control.Services;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

public sealed class PullSecretRollbackTests
{
    [TestCase("new", "new,old")]
    [TestCase("old", "old")]
    [TestCase(null, "old")]
    public void An_automatic_rollback_keeps_the_pull_secrets_of_the_earlier_image(string? updated, string expected)
    {
        var plane = new VolumeCluster().Plane;
        var web = plane.AddService("web", 1, spec => PullingWith(spec, "old"));
        plane.UpdateService(web, spec => PullingWith(spec, updated), template: true);
        plane.Apply([.. Revisions.RollBack(plane.State, plane.State.Service(web)!, "failed", plane.Now)]);
        Assert.That(plane.State.Service(web)!.Spec.Labels[WorkloadLabels.PullSecrets], Is.EqualTo(expected));
    }

    private static ServiceSpec PullingWith(ServiceSpec spec, string? secret) => spec with
    {
        Labels = secret is null ? spec.Labels.Remove(WorkloadLabels.PullSecrets) : spec.Labels.SetItem(WorkloadLabels.PullSecrets, secret),
    };
}
