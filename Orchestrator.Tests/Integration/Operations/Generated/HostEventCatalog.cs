namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>What happens to hosts. Each event runs the round's operations, and then repairs the host.</summary>
internal static class HostEventCatalog
{
    public static readonly ImmutableArray<HostEvent> All =
    [
        Interruption("reboot", (hosts, host) => hosts.Lab.Reboot(host), (hosts, host) => hosts.Daemon(host).StartAgainAsync()),
        Interruption("kill-daemon", (hosts, host) => hosts.Daemon(host).Kill9Async(), (hosts, host) => hosts.Daemon(host).StartAgainAsync()),
        Interruption("restart-engine", (hosts, host) => hosts.Lab.StopEngine(host), (hosts, host) => hosts.Lab.StartEngine(host)),
        Interruption("crash-engine", (hosts, host) => hosts.Lab.CrashEngine(host), (hosts, host) => hosts.Lab.StartEngine(host)),
        Interruption("partition", (hosts, host) => hosts.Lab.Cut(host), (hosts, host) => hosts.Lab.Heal(host)),
        new("daemon-down", StopDaemonAsync),
        new("full-disk", FillDiskAsync),
        new("new-address", ChangeAddressAsync),
        new("snapshot", RevertAsync),
        new("clone", CloneAsync),
        new("docker-prune", PruneAsync) { IsVoluntary = true },
    ];

    /// <summary>A short fault at a random moment of the operations.</summary>
    private static HostEvent Interruption(string name, Func<Hosts, int, Task> begin, Func<Hosts, int, Task> repair) =>
        new(name, async (step, operations) =>
        {
            var host = step.Pick(Hosts.Members);
            var running = operations();
            await PauseAsync(step, 0, 6);
            step.World.Transcript.Add($"host{host}: {name}");
            await begin(step.Hosts, host);
            await PauseAsync(step, 1, 10);
            await repair(step.Hosts, host);
            step.World.Transcript.Add($"host{host} is repaired");
            await running;
        });

    private static Task PauseAsync(Step step, int least, int most) =>
        Task.Delay(TimeSpan.FromMilliseconds(step.Random.Next(least * 1000, most * 1000)), TimeProvider.System);

    private static int PickOther(Step step, string happening)
    {
        var host = step.Pick(Hosts.Members[1..]);
        step.World.Transcript.Add($"host{host}: {happening}");
        return host;
    }

    /// <summary>A load balancer trusts the gateway's health path.</summary>
    private static async Task StopDaemonAsync(Step step, Func<Task> operations)
    {
        var (visitors, host) = (step.World.Visitors, PickOther(step, "the daemon stops"));
        await step.Hosts.Daemon(host).TerminateAsync();
        await Doctor.RequireProblemAsync(step.World, $"host{host}", () => Task.FromResult(false));
        await operations();
        if (!await World.WaitAsync(60, IsHealthTrueAsync))
            step.Report(Property.Diagnosis, "a gateway that fails requests reports that it is healthy", $"host{host}");
        await step.Hosts.Daemon(host).StartAgainAsync();

        async Task<bool> IsHealthTrueAsync()
        {
            if ((await visitors.GetHealthAsync(host)).Status != 200)
                return true;
            foreach (var site in Visitors.Sites)
                if ((await visitors.GetAsync(host, site, "/ok")).Status != 200
                    && (await visitors.GetAsync(Hosts.First, site, "/ok")).Status == 200)
                    return false;
            return true;
        }
    }

    private static async Task FillDiskAsync(Step step, Func<Task> operations)
    {
        var (host, freeMegabytes) = (step.Pick(Hosts.Members), step.Pick(0, 40));
        var disk = step.Hosts.DiskOf(host);
        step.World.Transcript.Add($"host{host}: the disk has {freeMegabytes} MB left");
        await Hosts.OutsideAsync($"fallocate -l $(($(df --output=avail -k {disk} | tail -1) - {freeMegabytes * 1024}))K "
            + $"{disk}/fill || test -e {disk}/fill");
        await Doctor.RequireFullDiskAsync(step.World, host);
        await operations();
        File.Delete($"{disk}/fill");
        // A manager whose log has failed needs a few seconds to exit, and fails requests meanwhile.
        await World.WaitAsync(20, async () => step.Hosts.Daemon(host).HasEnded
            || (await step.Hosts.QueryAsync("swarmnet node ls", host: host)).ExitCode == 0);
        if (step.Hosts.Daemon(host).HasEnded) // as systemd would
            await step.Hosts.Daemon(host).StartAgainAsync();
    }

    private static async Task ChangeAddressAsync(Step step, Func<Task> operations)
    {
        var (lab, host) = (step.Hosts.Lab, PickOther(step, "it reboots with another address"));
        await lab.Reboot(host);
        (await lab.RunAsync(host, "sh", "-ec", $"ip addr del {lab.Address(host)}/24 dev eth0; "
            + $"ip addr add {lab.Address(host + 10)}/24 dev eth0; ip route replace default via {lab.RouterAddress}")).Succeeded();
        await step.Hosts.Daemon(host).StartAgainAsync();
        await operations();
        await Doctor.RequireProblemAsync(step.World, $"host{host}", async () => (await step.Hosts.QueryAsync(
            $"swarmnet node ls | grep -w host{host} | grep Ready | grep -v Unreachable")).ExitCode == 0);
        await lab.Reboot(host);
        await step.Hosts.Daemon(host).StartAgainAsync();
    }

    /// <summary>The lab's hosts share process IDs, so the copy must not name running processes.</summary>
    private static async Task CopyDiskAsync(Hosts hosts, int host, string target)
    {
        await hosts.Daemon(host).TerminateAsync();
        await hosts.Lab.StopEngine(host);
        await hosts.Lab.Reboot(host);
        await Hosts.OutsideAsync($"rm -rf {target} && cp -a {hosts.DiskOf(host)} {target}");
        await hosts.Lab.StartEngine(host);
        await hosts.Daemon(host).StartAgainAsync();
    }

    private static async Task RevertAsync(Step step, Func<Task> operations)
    {
        var (hosts, host) = (step.Hosts, PickOther(step, "a snapshot is taken"));
        var (disk, snapshot) = (hosts.DiskOf(host), $"{hosts.Folder}/snapshot");
        await CopyDiskAsync(hosts, host, snapshot);
        await operations();
        if (await step.World.DatabaseHostAsync() is var databaseHost && (databaseHost == host || databaseHost == 0))
            return; // the provider would discard acknowledged writes
        step.World.Transcript.Add($"host{host} returns to its snapshot");
        await hosts.Lab.CrashEngine(host);
        await hosts.Lab.Reboot(host);
        await Hosts.OutsideAsync($"find {disk} -mindepth 1 -delete && cp -a {snapshot}/. {disk}");
        await hosts.Lab.StartEngine(host);
        await hosts.Daemon(host).StartAgainAsync();
    }

    /// <summary>A second server starts from a snapshot, while the original keeps running.</summary>
    private static async Task CloneAsync(Step step, Func<Task> operations)
    {
        var hosts = step.Hosts;
        var databaseHost = await step.World.DatabaseHostAsync();
        var host = databaseHost > Hosts.First ? databaseHost : step.Pick(Hosts.Members[1..]);
        step.World.Transcript.Add($"host{host}: it is cloned");
        await CopyDiskAsync(hosts, host, hosts.DiskOf(Hosts.Spare));
        await step.World.Visitors.Ledger.WaitForWriteAsync("the database");
        await hosts.Lab.StartEngine(Hosts.Spare);
        await hosts.Daemon(Hosts.Spare).StartAgainAsync();
        await Task.WhenAll(operations(), PauseAsync(step, 20, 40));
        await hosts.Lab.CrashEngine(Hosts.Spare);
        await hosts.Lab.Reboot(Hosts.Spare);
    }

    /// <summary>A cron job on every host, which uses the engine's own socket.</summary>
    private static async Task PruneAsync(Step step, Func<Task> operations)
    {
        var isFirst = step.OneIn(2);
        if (!isFirst) // before their clean-up, so a drained node is still drained
            await operations();
        step.World.Transcript.Add("all hosts: docker system prune -af");
        foreach (var host in Hosts.Members)
            await step.Hosts.Lab.DockerAsync(host, "system", "prune", "-af");
        if (isFirst)
            await operations();
    }
}
