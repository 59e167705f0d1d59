using Orchestrator.Control.Volumes;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class LocalDataTests
{
    [TestCase("'./nginx.conf:/nginx.conf:ro'", LocalDataKind.Pinned)]
    [TestCase("'data:/data:ro'", LocalDataKind.Pinned)]
    [TestCase("'/mnt/pg:/data'", LocalDataKind.Untracked)]
    [TestCase("'/etc/localtime:/etc/localtime:ro'", LocalDataKind.HostFiles)]
    [TestCase("'/anonymous'", LocalDataKind.None)]
    [TestCase("{type: tmpfs, target: /tmp}", LocalDataKind.None)]
    public async Task A_mount_has_one_kind_for_all_decisions(string mount, LocalDataKind expected)
    {
        await using var shop = await CommandCluster.StartAsync();
        shop.ReportPaths(_ => new PathReport { OnLocalDisk = false });
        await shop.DeployAsync($"web: volumes: [{mount}]");
        var (state, task) = (shop.Cluster.State, shop.Cluster.Plane.Running(shop.IdOf("web")).Single());
        Assert.That(LocalData.KindOf(state, task), Is.EqualTo(expected));
        Assert.That(VolumeFailover.IsPinnedByData(state, task), Is.EqualTo(expected == LocalDataKind.Pinned));
    }
}
