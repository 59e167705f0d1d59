using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Problems;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ErrorRateProblemTests
{
    private readonly ControlPlane _plane = new();
    private ServiceId _web;

    private IEnumerable<Problem> Problems =>
        ClusterProblems.Of(_plane.State, new GroupStatus(), _plane.Now).Where(problem => problem.Kind == ProblemKind.Errors);

    [SetUp]
    public void SetUp()
    {
        _plane.AddNode("n1");
        _web = _plane.AddService("web", 1);
        _plane.Converge();
        _plane.AddNode("n2", node => node with
        {
            Description = node.Description with { Networking = new() { ErringServices = [_web, new("removed")] } },
        });
    }

    [Test]
    public void A_reported_rate_is_announced_at_once_and_ends_with_its_node()
    {
        var problem = Problems.Single();
        Assert.That((problem.Id, problem.IsCritical), Is.EqualTo(("errors/web", true)));
        Assert.That(problem.Finding.Detail + problem.Finding.Fix, Does.Contain("through n2").And.Contain("route logs --summary --since 10m web"));
        Assert.That(new ProblemDebouncer().Decide(_plane.State, [problem], _plane.Now).Changes, Has.Length.EqualTo(1));
        _plane.SetNodeState("n2", NodeState.Down);
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public void An_outage_of_the_service_or_its_domain_explains_its_errors([Values] bool isRoute)
    {
        var outage = Problem.Of(isRoute ? ProblemKind.Route : ProblemKind.Service, _plane.State.Service(_web)!, new(Severity.Error, "", ""));
        Assert.That(ProblemCauses.Link(_plane.State, [outage, Problems.Single()]).Last().CauseId, Is.EqualTo(outage.Id));
    }
}
