using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

internal sealed class LoopbackPortTests
{
    [TestCase("127.0.0.1", true, 1)]
    [TestCase("127.0.0.1", false, 0)]
    [TestCase("", true, 0)]
    public void A_port_that_the_engine_binds_on_loopback_installs_the_host_rules(string address, bool hasEngine, int reported)
    {
        var port = new PortConfig { Target = 80, Published = 8080, Mode = PublishMode.Host, HostIp = address };
        var task = new TaskRecord
        {
            Assignment = Assignments.Networked() with { Networks = [] },
            Status = new() { State = TaskState.Running, Ports = [port] },
        };
        var network = new FakeNodeNetwork();
        new LocalPorts(network, () => [task], () => hasEngine).Refresh();
        Assert.That(network.Published.Select(published => published.Ports.Length).ToArray(), Has.Length.EqualTo(reported).And.All.Zero);
    }
}
