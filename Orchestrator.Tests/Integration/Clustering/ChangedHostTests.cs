namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>Hosts that return from a snapshot, or whose manager has moved.</summary>
[Category("Long")]
internal sealed class ChangedHostTests
{
    [Test]
    public async Task A_manager_restored_from_a_snapshot_votes_again()
    {
        await using DaemonGroup managers = [];
        for (var host = 1; host <= 3; host++)
            managers.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = $"m{host}" }));
        await managers.FormAsync();
        var (first, restored) = (managers[0], managers[2]);
        var snapshot = Path.Combine(restored.Scratch, "snapshot");
        await restored.TerminateAsync();
        (await Programs.RunAsync("cp", "-a", restored.DataDirectory, snapshot)).Succeeded();
        await restored.StartAgainAsync();
        await first.WaitReachableAsync(3);
        (await restored.SwarmnetAsync("config", "create", "later", "/etc/passwd")).Succeeded();
        (await restored.SwarmnetAsync("config", "inspect", "later")).Succeeded();

        await restored.Kill9Async();
        Directory.Delete(restored.DataDirectory, recursive: true);
        Directory.Move(snapshot, restored.DataDirectory);
        await restored.StartAgainAsync();
        await Eventually.Get(
            "the later config", () => restored.SwarmnetAsync("config", "inspect", "later"), result => result.ExitCode == 0);
        await Eventually.Get(
            "three voters", () => first.SwarmnetAsync("node", "ls"),
            result => (result.Output + result.Errors).Contains("3 managers, 3 reachable", StringComparison.Ordinal));
    }

    [Test]
    public async Task A_worker_follows_its_manager_to_a_new_address_as_the_same_node()
    {
        await using var manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "m" });
        await using var worker = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "w" });
        var address = await manager.InitAsync();
        var token = (await manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await Eventually.Get("a ready worker", NodesAsync, nodes => nodes == "m Ready\nw Ready");
        (await manager.SwarmnetAsync("node", "update", "--label-add", "disk=ssd", "w")).Succeeded();
        Assert.That((await worker.SwarmnetAsync("join", "--token", token, address)).Errors, Does.Contain("already part"));

        var moved = address.Replace("127.0.0.1", "127.0.0.2", StringComparison.Ordinal);
        (await manager.SwarmnetAsync("init", "--force-new-cluster", "--listen-addr", moved, "--advertise-addr", moved)).Succeeded();
        await Eventually.Get(
            "the worker's finding", () => worker.SwarmnetAsync("doctor"),
            result => result.Output.Contains("has no session with the manager", StringComparison.Ordinal));
        await Eventually.Get(
            "the rejoin", () => worker.SwarmnetAsync("join", "--token", token, moved), result => result.ExitCode == 0);
        await Eventually.Get("a ready worker", NodesAsync, nodes => nodes == "m Ready\nw Ready");
        Assert.That((await manager.SwarmnetAsync("node", "inspect", "-f", "{{.Spec.Labels.disk}}", "w")).Succeeded(), Is.EqualTo("ssd"));

        async Task<string> NodesAsync() =>
            (await manager.SwarmnetAsync("node", "ls", "--format", "{{.Hostname}} {{.Status}}")).Succeeded();
    }
}
