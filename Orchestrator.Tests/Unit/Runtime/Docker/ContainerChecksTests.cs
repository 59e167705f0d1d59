using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class ContainerChecksTests
{
    private const int Main = 10, Runc = 20, Check = 21;

    [Test]
    public void A_check_is_found_although_runc_exits_during_the_search()
    {
        var listings = new Queue<int[]>([[Main, Runc], [Main, Check]]);
        Assert.That(ContainerChecks.ExecsBeside(Main, listings.Dequeue).ToList(), Is.EqualTo((int[])[Runc, Check]));
    }

    [Test]
    public void A_container_without_an_exec_is_listed_once()
    {
        var listings = new Queue<int[]>([[Main], [Main, Check]]);
        Assert.That(ContainerChecks.ExecsBeside(Main, listings.Dequeue).ToList(), Is.Empty);
    }
}
