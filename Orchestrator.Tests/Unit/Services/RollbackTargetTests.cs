using Orchestrator.Control.Services;

namespace Orchestrator.Tests.Unit.Services;

internal sealed class RollbackTargetTests
{
    /// <param name="changes">t: template, l: label, p: update policy, r: rollback policy, s: scaling, =: none</param>
    /// <param name="kept">the changes that remain after a rollback</param>
    [TestCase("tl", "t")]
    [TestCase("tp", "t")]
    [TestCase("tll", "tl")]
    [TestCase("lt", "l")]
    [TestCase("ts", "s")]
    [TestCase("tls", "ts")]
    [TestCase("tl=", "t")]
    [TestCase("tlssssssssssss", "tssssssssssss")]
    [TestCase("tr", "r")]
    [TestCase("ss", "s")]
    public void A_rollback_undoes_the_last_change_other_than_scaling(string changes, string kept)
    {
        var plane = new ControlPlane();
        plane.AddCluster();
        plane.AddNode("a");
        var web = plane.AddService("web", 1);
        var first = plane.State.Service(web)!.Spec;
        foreach (var change in changes)
        {
            plane.UpdateService(web, spec => Apply(spec, change));
            plane.Converge();
            plane.Advance(TimeSpan.FromMinutes(1));
            plane.Converge();
        }

        var restored = Revisions.PreviousSpec(plane.State, plane.State.Service(web)!)!;
        Assert.That(Summary(restored), Is.EqualTo(Summary(kept.Aggregate(first, Apply))));
    }

    private static string Summary(ServiceSpec spec) =>
        $"template {spec.Template.ForceUpdate}, {spec.Labels.Count} labels, {spec.Mode.Replicas} replicas, {spec.Update}";

    private static ServiceSpec Apply(ServiceSpec spec, char change) => change switch
    {
        't' => spec with { Template = spec.Template with { ForceUpdate = spec.Template.ForceUpdate + 1 } },
        'l' => spec with { Labels = spec.Labels.Add($"label{spec.Labels.Count}", "") },
        'p' => spec with { Update = new() { Parallelism = 7 } },
        'r' => spec with { Rollback = new() { Parallelism = 7 } },
        's' => spec with { Mode = spec.Mode with { Replicas = spec.Mode.Replicas + 1 } },
        _ => spec,
    };
}
