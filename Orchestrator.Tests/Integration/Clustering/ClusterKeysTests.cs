using System.Text;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>CA rotation and autolock with real daemons.</summary>
internal sealed class ClusterKeysTests
{
    private const string Canary = "canary-7d1f0c55";

    [Test]
    [Category("Long")]
    public async Task A_rotation_on_five_nodes_with_one_off_and_the_leader_killed_restarts_no_task()
    {
        await using var hosts = await ClusterAsync(managers: 3, workers: 1);
        hosts.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host4" }));
        var (leader, worker, off) = (hosts[0], hosts[3], hosts[4]);
        await leader.Api.CreateAsync(ServiceSpecs.Service("web", 4, "sleep", "6000"));
        var tasks = await leader.Api.WaitRunningAsync("web", 4);
        var processes = hosts.SelectMany(host => host.TaskProcesses()).ToArray();
        await JoinAsync(off, leader, "worker");
        await WaitReadyAsync(leader, 5);
        var before = await leader.Api.ReadAsync("/swarm");
        await DownAfterAsync(leader, "10m");
        await off.Kill9Async();

        // Until the stopped node is marked down, it holds the rotation in its first phase.
        (await leader.SwarmnetAsync("ca", "--rotate", "--detach")).Succeeded();
        await Eventually.True("a worker that trusts both CAs", () => TrustedBy(worker).Split("BEGIN").Length == 3);
        Assert.That((await leader.SwarmnetAsync("doctor")).Output, Does.Match("CA rotation is waiting for .*host4"));
        var leading = GroupReadings.Leader(await leader.Api.ReadAsync("/nodes"));
        leader = hosts.Single(host => host.Hostname == leading);
        var survivor = hosts.First(host => host != leader);
        await leader.Kill9Async();
        await leader.StartAgainAsync();
        await survivor.WaitReachableAsync(3);
        await DownAfterAsync(survivor, "9s");

        var root = await WaitRotatedAsync(survivor, before);
        await off.StartAgainAsync();
        await WaitReadyAsync(survivor, 5);
        await Eventually.True("only the new CA on every node", () => hosts.All(host => TrustedBy(host) == root));
        await survivor.WaitReachableAsync(3);
        Assert.That(off.ReadLog(), Does.Contain("missed a CA rotation"));
        Assert.That((await survivor.Api.TasksAsync("web")).Select(task => task.Id), Is.EquivalentTo(tasks.Select(task => task.Id)));
        Assert.That(hosts.SelectMany(host => host.TaskProcesses()), Is.EquivalentTo(processes));

        (await off.SwarmnetAsync("leave")).Succeeded();
        var stale = await off.SwarmnetAsync("join", "--token", (string)before["JoinTokens"]!["Worker"]!, await AddressAsync(survivor));
        Assert.That(stale.Errors, Does.Contain("its CA was rotated"));
        await JoinAsync(off, survivor, "worker");
    }

    [Test]
    public async Task A_locked_managers_disk_holds_no_secret_and_its_tasks_keep_running()
    {
        await using var hosts = await ClusterAsync(managers: 1, workers: 0);
        var host = hosts[0];
        var file = Path.Combine(host.Scratch, "secret");
        await File.WriteAllTextAsync(file, Canary);
        (await host.SwarmnetAsync("secret", "create", "password", file)).Succeeded();
        (await host.SwarmnetAsync("service", "create", "--name", "web", "--secret", "password", "--label", $"a={Canary}", "sleep", "6000")).Succeeded();
        var processes = host.TaskProcesses();
        await Eventually.True("the agent's state file", () => FilesWith(host, Encoding.ASCII.GetBytes(Canary)).Length > 0);
        var logKey = (await File.ReadAllBytesAsync(Path.Combine(host.DataDirectory, "raft", "keys")))[20..52];
        var logFiles = Directory.GetFiles(Path.Combine(host.DataDirectory, "raft"), "*.log");

        var key = (await host.SwarmnetAsync("update", "--autolock=true")).Succeeded().Trim();
        await Eventually.True("a new log key", () => host.ReadLog().Contains("no key from before autolock", StringComparison.Ordinal));
        await host.Kill9Async();
        await host.StartAgainAsync();

        Assert.That(await StateAsync(host), Is.EqualTo("locked"));
        foreach (var text in new[] { Canary, "PRIVATE KEY", "SWMTKN", "SWMKEY", "swarmkey" })
            Assert.That(FilesWith(host, Encoding.ASCII.GetBytes(text)), Is.Empty, text);
        Assert.That(FilesWith(host, logKey), Is.Empty);
        Assert.That(logFiles.Where(File.Exists), Is.Empty, "segments under the key that was once readable");
        Assert.That((await host.SwarmnetAsync("service", "ls")).Errors, Does.Contain("needs to be unlocked").And.Contain("swarmnet unlock"));
        Assert.That((await host.SwarmnetAsync("doctor")).Output, Does.Contain("this manager is locked"));
        Assert.That((await UnlockAsync(host, "SWMKEY-1-" + new string('A', 43))).Errors, Does.Contain("invalid key provided"));
        (await UnlockAsync(host, key)).Succeeded();
        await host.Api.WaitRunningAsync("web", 1);
        Assert.That(host.TaskProcesses(), Is.EqualTo(processes));

        (await host.SwarmnetAsync("update", "--autolock=false")).Succeeded();
        await host.Kill9Async();
        await host.StartAgainAsync();
        Assert.That(await StateAsync(host), Is.EqualTo("active"));

        (await host.SwarmnetAsync("init", "--force-new-cluster", "--autolock")).Succeeded();
        await host.Kill9Async();
        await host.StartAgainAsync();
        Assert.That(await StateAsync(host), Is.EqualTo("locked"));
        Assert.That(host.TaskProcesses(), Is.EqualTo(processes));
        (await host.SwarmnetAsync("leave", "--force")).Succeeded();
        Assert.That(host.TaskProcesses(), Is.Empty);
        Assert.That(await StateAsync(host), Is.EqualTo("inactive"));
    }

    [Test]
    [Category("Long")]
    public async Task A_locked_manager_stops_its_exclusive_tasks()
    {
        await using var hosts = await ClusterAsync(managers: 1, workers: 0);
        var host = hosts[0];
        var key = (await host.SwarmnetAsync("update", "--autolock=true")).Succeeded().Trim();
        Assert.That((await host.SwarmnetAsync("update", "--autolock=true")).Succeeded().Trim(), Is.EqualTo(key), "a retry");
        (await host.SwarmnetAsync("service", "create", "--name", "web", "sleep", "6000")).Succeeded();
        var others = host.TaskProcesses();
        (await host.SwarmnetAsync("service", "create", "--name", "db", "--exclusive", "sleep", "6000")).Succeeded();
        await host.Kill9Async();
        await host.StartAgainAsync();

        await Eventually.True("the end of the exclusive task", () => host.TaskProcesses().SequenceEqual(others));
        Assert.That(await StateAsync(host), Is.EqualTo("locked"));
        (await UnlockAsync(host, key)).Succeeded();
        await Eventually.True("a replacement", () => host.TaskProcesses().Except(others).Any());
    }

    [Test]
    [Category("Long")]
    public async Task A_manager_that_restarts_during_a_rotation_forms_a_quorum_with_one_that_missed_it()
    {
        await using var hosts = await ClusterAsync(managers: 3, workers: 0);
        var (lost, ahead, behind) = (hosts[0], hosts[1], hosts[2]);
        var certificate = Path.Combine(ahead.DataDirectory, "certificates", "node.crt");
        var (before, old) = (await lost.Api.ReadAsync("/swarm"), await File.ReadAllBytesAsync(certificate));
        await behind.Kill9Async();
        await Eventually.Get("a node that is down", async () => (await lost.Api.GetAsync("/nodes")).Body,
            body => body.Contains("\"down\"", StringComparison.Ordinal));
        Assert.That((await lost.SwarmnetAsync("ca", "--rotate", "--detach")).Errors, Does.Contain("Skipped while down: host2"));
        await Eventually.True("a certificate from the new CA", () => Read(certificate) is [_, ..] seen && !seen.SequenceEqual(old));
        await Task.WhenAll(ahead.Kill9Async(), lost.Kill9Async());

        await ahead.StartAgainAsync();
        await behind.StartAgainAsync();
        var root = await WaitRotatedAsync(ahead, before);
        await Eventually.True("the new CA", () => TrustedBy(behind) == root);
    }

    [Test]
    [Category("Long")]
    public async Task A_manager_that_missed_both_rotations_unlocks_with_the_old_key_and_catches_up()
    {
        Clients.Require(ClientKind.Docker);
        await using var hosts = await ClusterAsync(managers: 2, workers: 1);
        var (first, off) = (hosts[0], hosts[2]);
        Assert.That((await first.DockerAsync("swarm", "update", "--autolock=true")).Succeeded(), Does.Contain("SWMKEY-1-"));
        var oldKey = (await first.DockerAsync("swarm", "unlock-key", "-q")).Succeeded();
        Assert.That(HasAutolock(off), Is.False, "a worker");
        (await first.SwarmnetAsync("node", "promote", "host2")).Succeeded();
        await first.WaitReachableAsync(3);
        await Eventually.True("autolock on the promoted node", () => HasAutolock(off));
        await off.Kill9Async();

        var newKey = (await first.DockerAsync("swarm", "unlock-key", "--rotate", "-q")).Succeeded().Split('\n')[^1];
        (await first.DockerAsync("swarm", "ca", "--rotate")).Succeeded();
        var root = (await first.DockerAsync("swarm", "ca")).Succeeded().Trim();
        Assert.That(TrustedBy(first), Is.EqualTo(root));
        await off.StartAgainAsync();
        Assert.That((await UnlockAsync(off, newKey, ClientKind.Docker)).Errors, Does.Contain("invalid key provided"));
        var applied = Applications();
        (await UnlockAsync(off, oldKey, ClientKind.Docker)).Succeeded();
        await first.WaitReachableAsync(3);
        await Eventually.True("the new CA and key", () => TrustedBy(off) == root && Applications() > applied);
        await off.Kill9Async();
        await off.StartAgainAsync();
        (await UnlockAsync(off, newKey)).Succeeded();
        await first.WaitReachableAsync(3);

        (await first.SwarmnetAsync("node", "demote", "host2")).Succeeded();
        await Eventually.True("no autolock on the demoted node", () => !HasAutolock(off));
        await off.Kill9Async();
        await off.StartAgainAsync();
        await WaitReadyAsync(first, 3);

        int Applications() => off.ReadLog().Split("has applied the cluster's unlock key").Length;
    }

    [TestCase(true)]
    [TestCase(false)]
    [Category("Long")]
    public async Task A_rotation_continues_after_a_restore_and_after_a_forced_new_cluster(bool restores)
    {
        await using var hosts = await ClusterAsync(managers: 1, workers: 2);
        var (manager, worker) = (hosts[0], hosts[1]);
        var key = (await manager.SwarmnetAsync("update", "--autolock=true")).Succeeded().Trim();
        var (before, address) = (await manager.Api.ReadAsync("/swarm"), await AddressAsync(manager));
        var (backup, passphrase) = (Path.Combine(worker.Scratch, "backup"), Path.Combine(worker.Scratch, "passphrase"));
        await File.WriteAllTextAsync(passphrase, "correct horse");
        await DownAfterAsync(manager, "10m");
        await hosts[2].Kill9Async();
        (await manager.SwarmnetAsync("ca", "--rotate", "--detach")).Succeeded();
        (await manager.SwarmnetAsync("backup", "--passphrase-file", passphrase, backup)).Succeeded();
        Assert.That((bool)(await manager.Api.ReadAsync("/swarm"))["RootRotationInProgress"]!);
        if (restores)
        {
            await DownAfterAsync(manager, "9s");
            await WaitRotatedAsync(manager, before);
            await manager.Kill9Async();
            hosts.Add(manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "restored" }));
            var restored = await manager.SwarmnetAsync(
                "restore", "--passphrase-file", passphrase, "--listen-addr", address, "--advertise-addr", address, backup);
            Assert.That(restored.Succeeded().Trim(), Is.EqualTo(key));
        }
        else
            (await manager.SwarmnetAsync("init", "--force-new-cluster")).Succeeded();

        await DownAfterAsync(manager, "9s");
        await hosts[2].StartAgainAsync();
        var root = await WaitRotatedAsync(manager, before);
        await WaitReadyAsync(manager, 3);
        await Eventually.True("the new CA on the workers", () => TrustedBy(worker) == root && TrustedBy(hosts[2]) == root);
        await manager.Kill9Async();
        await manager.StartAgainAsync();
        (await UnlockAsync(manager, key)).Succeeded();
        Assert.That((await manager.SwarmnetAsync("ca", "--rotate")).Succeeded(), Does.StartWith("-----BEGIN").And.Not.EqualTo(root));
    }

    /// <summary>The heartbeat is long enough that a busy machine does not cause rescheduling.</summary>
    private static async Task<DaemonGroup> ClusterAsync(int managers, int workers)
    {
        var hosts = new DaemonGroup();
        try
        {
            for (var number = 0; number < managers + workers; number++)
                hosts.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = $"host{number}" }));
            await hosts[0].InitAsync(spec: new JsonObject { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 3_000_000_000 } });
            for (var number = 1; number < hosts.Count; number++)
                await JoinAsync(hosts[number], hosts[0], number < managers ? "manager" : "worker");
            await hosts[0].WaitReachableAsync(managers);
            await WaitReadyAsync(hosts[0], hosts.Count);
            return hosts;
        }
        catch
        {
            await hosts.DisposeAsync();
            throw;
        }
    }

    private static async Task DownAfterAsync(DaemonProcess manager, string time) =>
        (await manager.SwarmnetAsync("update", "--down-after", time)).Succeeded();

    private static async Task JoinAsync(DaemonProcess host, DaemonProcess manager, string role)
    {
        var token = (await manager.SwarmnetAsync("join-token", "-q", role)).Succeeded();
        (await host.SwarmnetAsync("join", "--token", token, await AddressAsync(manager))).Succeeded();
    }

    private static async Task<string> AddressAsync(DaemonProcess manager) =>
        (string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["RemoteManagers"]![0]!["Addr"]!;

    private static Task<string> WaitReadyAsync(DaemonProcess manager, int count) => Eventually.Get(
        $"{count} ready nodes", async () => (await manager.Api.GetAsync("/nodes")).Body,
        body => JsonNode.Parse(body) is JsonArray nodes && nodes.Count(node => (string?)node!["Status"]!["State"] == "ready") == count);

    /// <returns>the new CA</returns>
    private static async Task<string> WaitRotatedAsync(DaemonProcess manager, JsonNode before)
    {
        var swarm = await Eventually.Get(
            "the end of the rotation", async () => (await manager.Api.GetAsync("/swarm")).Json,
            seen => seen["message"] is null && seen["RootRotationPendingNodes"] is null && RootOf(seen) != RootOf(before));
        return RootOf(swarm);

        static string RootOf(JsonNode swarm) => (string)swarm["TLSInfo"]!["TrustRoot"]!;
    }

    private static string TrustedBy(DaemonProcess host)
    {
        try
        {
            return File.ReadAllText(Path.Combine(host.DataDirectory, "certificates", "ca.crt"));
        }
        catch (IOException)
        {
            return ""; // the directory is being replaced
        }
    }

    private static bool HasAutolock(DaemonProcess host) => File.Exists(Path.Combine(host.DataDirectory, "autolock"));

    private static async Task<string?> StateAsync(DaemonProcess host) =>
        (string?)(await host.Api.ReadAsync("/info"))["Swarm"]!["LocalNodeState"];

    private static Task<ProgramResult> UnlockAsync(DaemonProcess host, string key, ClientKind client = ClientKind.Swarmnet) => Programs.RunAsync(
        "sh", "-c", "echo \"$1\" | \"$2\" --host \"$3\" swarm unlock", "sh", key,
        client == ClientKind.Docker ? "docker" : host.Program, $"unix://{host.Socket}");

    /// <summary>Lock files cannot be opened while they are held, and a temporary file may be renamed meanwhile.</summary>
    private static string[] FilesWith(DaemonProcess host, byte[] content) =>
    [
        .. Directory.EnumerateFiles(host.DataDirectory, "*", new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0 })
            .Where(path => Path.GetFileName(path) != "lock" && Read(path).AsSpan().IndexOf(content) >= 0),
    ];

    private static byte[] Read(string path)
    {
        try
        {
            return File.ReadAllBytes(path);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return [];
        }
    }
}
