using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class UnusedNetworkTests
{
    [Test]
    public async Task Releasing_a_task_on_a_host_without_networks_creates_no_files()
    {
        var data = Directory.CreateTempSubdirectory("swarmnet-unused-");
        using var network = new NodeNetwork(
            new NodeNetworkSettings(data.FullName, "/bin/false", ""), TimeProvider.System, NullLoggerFactory.Instance);
        await network.ReleaseAsync(new TaskId("task1"), default);
        Assert.That(data.GetFileSystemInfos(), Is.Empty);
        data.Delete();
    }
}
