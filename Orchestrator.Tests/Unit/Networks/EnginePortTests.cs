using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

internal sealed class EnginePortTests
{
    [TestCase("127.0.0.1", TaskState.Running, "", true, ExpectedResult = true)]
    [TestCase("", TaskState.Running, "", true, ExpectedResult = true)]
    [TestCase("", TaskState.Preparing, "", true, ExpectedResult = true)]
    [TestCase("", TaskState.Shutdown, "", true, ExpectedResult = false)]
    [TestCase("", TaskState.Running, NodeNetworks.Host, true, ExpectedResult = false)]
    [TestCase("127.0.0.1", TaskState.Running, "", false, ExpectedResult = false)]
    public bool A_port_that_the_engine_binds_gets_host_rules_before_its_container_starts(
        string address, TaskState state, string nodeNetwork, bool hasEngine)
    {
        var port = new PortConfig { Target = 80, Published = 8080, Mode = PublishMode.Host, HostIp = address };
        var task = new TaskRecord
        {
            Assignment = Assignments.Networked() with { Networks = [], HostPorts = [port], NodeNetwork = nodeNetwork },
            Status = new() { State = state, Ports = state < TaskState.Running ? [] : [port] },
        };
        var network = new FakeNodeNetwork();
        new LocalPorts(network, () => [task], () => hasEngine).Refresh();
        return network.Published.Any(published => published.Addresses.IsEmpty && published.Ports.Contains(port));
    }
}
