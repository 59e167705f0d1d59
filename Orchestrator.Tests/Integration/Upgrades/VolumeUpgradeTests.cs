using Orchestrator.Tests.Integration.Volumes;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class VolumeUpgradeTests
{
    [Test]
    public async Task A_volume_on_an_older_worker_is_adopted_and_fails_over_until_the_setting_is_changed()
    {
        await using var cluster = await LabCluster.StartAsync(
            ClientKind.Swarmnet, 2, program: ReleasedVersion.Require(ReleasedVersion.Second));
        await cluster.MustAsync("node update --availability pause host1");
        await cluster.CreateDatabaseAsync("db");
        await cluster.MustAsync("node update --availability active host1");

        await cluster.Manager.TerminateAsync();
        cluster.Manager.Program = Programs.Swarmnet;
        await cluster.Manager.StartAgainAsync();
        await cluster.WaitOutputAsync("volume ls --format {{.Name}}/{{.Node}}/{{.UsedBy}}", "db/host2/db.1");
        await cluster.MustAsync("service update --force --update-monitor 1s db");
        Assert.That(await cluster.DataOfAsync("db"), Is.EqualTo((2, "table")));

        await cluster.WaitOutputAsync("doctor", "swarmnet update --volume-failover=false");
        var drain = await cluster.MustAsync("node update --availability drain --wait host2");
        Assert.That(drain.Errors, Does.Contain("db.1 will start elsewhere without its data"));
        Assert.That(await cluster.DataOfAsync("db"), Is.EqualTo((1, "")));
        await cluster.WaitOutputAsync("events --since 1h --until 0s --filter type=volume", "fails over to node host1");

        await cluster.MustAsync("update --volume-failover=false");
        await cluster.MustAsync("node update --availability active host2");
        await cluster.MustAsync("node update --availability drain --wait host1");
        await cluster.WaitOutputAsync("service ps --no-trunc db", "volume db is on node host1, which is drained");
        await cluster.MustAsync("volume reset --node host2 db");
        Assert.That(await cluster.DataOfAsync("db"), Is.EqualTo((2, "table")));
    }
}
