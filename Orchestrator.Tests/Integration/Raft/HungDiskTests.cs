namespace Orchestrator.Tests.Integration.Raft;

/// <summary>The file system of one of three managers is frozen, while its daemon still answers heartbeats.</summary>
[Category("Long")]
internal sealed class HungDiskTests
{
    [Test]
    public async Task No_manager_counts_on_it_and_no_other_may_go()
    {
        await using var disk = await SmallDisk.MountAsync(64);
        await using DaemonGroup managers =
        [
            await DaemonProcess.StartAsync(Setup("m1")),
            await DaemonProcess.StartAsync(Setup("m2")),
            await DaemonProcess.StartAsync(Setup("m3") with { DataDirectory = Path.Combine(disk.Path, "data") }),
        ];
        await managers.FormAsync();
        await managers[1].WaitReachableAsync(3);
        (await Programs.RunAsync("fsfreeze", "-f", disk.Path)).Succeeded();
        try
        {
            // This demotion is the first change that the disk does not store.
            Assert.That((await managers[1].SwarmnetAsync("leave", "--force")).All, Does.Contain("would lose its quorum"));
            foreach (var manager in managers.Take(2))
            {
                Assert.That((await manager.SwarmnetAsync("node", "ls")).All, Does.Contain("3 managers, 2 reachable: none may fail"));
                Assert.That((await manager.SwarmnetAsync("node", "demote", "m2")).All, Does.Contain("loss of quorum"));
                Assert.That((await manager.SwarmnetAsync("doctor")).All, Does.Contain("does not store changes"));
            }
        }
        finally
        {
            await Programs.RunAsync("fsfreeze", "-u", disk.Path);
        }
        await managers[1].WaitReachableAsync(3);
    }

    private static DaemonSetup Setup(string name) => new() { Hostname = name, Listen = "0.0.0.0:0" };
}
