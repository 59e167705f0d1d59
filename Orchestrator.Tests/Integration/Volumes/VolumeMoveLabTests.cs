namespace Orchestrator.Tests.Integration.Volumes;

[Category("Lab"), NonParallelizable]
internal sealed class VolumeMoveLabTests
{
    [Test]
    public async Task PostgreSQL_moves_under_writes_and_loses_no_row()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        var database = new MovingDatabase(cluster);
        await database.DeployAsync();
        var (source, target) = await database.HostAsync() == 1 ? (1, 2) : (2, 1);

        var move = await cluster.MustAsync($"volume move data host{target}");
        await TestContext.Out.WriteLineAsync(move.Errors);
        Assert.That(move.Errors, Does.Contain($"from host{source} to host{target}"));
        await database.AssertNoRowIsLostAsync(target);

        Assert.That((await cluster.MustAsync("volume prune")).Output, Is.EqualTo($"data: Docker volume data on node host{source}\n"));
        await cluster.MustAsync("volume prune --force");
        Assert.That(await cluster.Lab.DockerAsync(source, "volume", "ls", "-q"), Does.Not.Contain("data"));
    }
}
