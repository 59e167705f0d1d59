using Orchestrator.Control.Volumes;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class LocalDataTests
{
    [TestCase("volumes: ['./nginx.conf:/nginx.conf:ro']", true, true)]
    [TestCase("volumes: ['data:/data:ro']", true, true)]
    [TestCase("volumes: ['/srv/logs:/logs'], deploy: {labels: {swarmnet.storage: '/logs:scope=node'}}", true, false)]
    [TestCase("volumes: ['/mnt/nfs:/data']", true, false)]
    [TestCase("volumes: ['/etc/localtime:/etc/localtime:ro', '/run/app.sock:/app.sock']", true, false)]
    [TestCase("volumes: ['/anonymous']", false, false)]
    [TestCase("volumes: [{type: tmpfs, target: /tmp}]", false, false)]
    public async Task The_values_of_its_mounts_say_whether_a_task_has_local_data(string service, bool hasData, bool isPinned)
    {
        await using var shop = await CommandCluster.StartAsync();
        shop.ReportPaths(_ => new PathReport { OnLocalDisk = !service.Contains("nfs", StringComparison.Ordinal) });
        await shop.DeployAsync($"web: {service}");
        var (state, task) = (shop.Cluster.State, shop.Cluster.Plane.Running(shop.IdOf("web")).Single());
        Assert.That((LocalData.Has(state, task), VolumeFailover.IsPinnedByData(state, task)), Is.EqualTo((hasData, isPinned)));
    }
}
