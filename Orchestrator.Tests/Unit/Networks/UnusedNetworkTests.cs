using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class UnusedNetworkTests
{
    [Test]
    public async Task A_task_goes_from_a_host_where_no_network_was_ever_made()
    {
        var data = Directory.CreateTempSubdirectory("swarmnet-unused-");
        using var network = new NodeNetwork(
            new NodeNetworkSettings(data.FullName, "/bin/false", ""), TimeProvider.System, NullLoggerFactory.Instance);
        await network.ReleaseAsync(new TaskId("task1"), default);
        Assert.That(data.GetFileSystemInfos(), Is.Empty);
        data.Delete();
    }
}
