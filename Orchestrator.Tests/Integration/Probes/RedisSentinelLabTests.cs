namespace Orchestrator.Tests.Integration.Probes;

/// <summary>The role probe with Debian's Redis and Sentinel. The client resolves the name only once.</summary>
[Category("Lab")]
[Category("Long")]
[NonParallelizable]
internal sealed class RedisSentinelLabTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    private LabCluster _cluster = null!;
    private string _client = "";
    private string _address = "";

    [Test]
    public async Task Clients_follow_an_update_a_switchover_and_the_loss_of_a_host()
    {
        await using var cluster = _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3);
        await DeployAsync();
        var first = await PrimaryAsync(former: null);
        Assert.That(first.Name, Is.EqualTo("r_redis.1"), "without the probe, an update would begin with this slot");
        Assert.That(await RedisAsync("set kept yes"), Is.EqualTo("OK"));

        await SwarmnetAsync("service", "update", "--detach", "--force", "r_redis");
        await Eventually.Get("the end of the update",
            () => SwarmnetAsync("service", "inspect", "--format", "{{.UpdateStatus.State}}", "r_redis"),
            state => state == "completed", Limit);
        var second = await PrimaryAsync(first);
        Assert.That(await SentinelAsync("master m"), Does.Contain("config-epoch\n1\n"), "one failover");

        // Sentinel leaves the former master writable for several seconds.
        var blocked = RedisAsync("blpop nothing 50");
        await Eventually.Get("the blocked client", () => RedisAsync("client list"), list => list.Contains("cmd=blpop"));
        await Eventually.Get("the switchover", () => SentinelAsync("failover m"), reply => reply == "OK", Limit);
        Assert.That(await blocked, Does.Contain("reset by peer"));
        var third = await PrimaryAsync(second);
        await Eventually.Get(
            "both replicas", () => RedisAsync("info replication"), info => info.Contains("connected_slaves:2"), Limit);

        await cluster.Lab.Cut(third.Host);
        await PrimaryAsync(third);
        Assert.That(await RedisAsync("get kept"), Is.EqualTo("yes"));

        Programs.Kill(cluster.Manager.Pid, "STOP");
        try
        {
            Assert.That(await ShellAsync("redis-cli -h primary.redis set quorum lost"), Is.EqualTo("OK"));
        }
        finally
        {
            Programs.Kill(cluster.Manager.Pid, "CONT");
        }
    }

    private async Task DeployAsync()
    {
        var root = Programs.RepositoryRoot;
        var image = (await Programs.RunAsync($"{root}/scripts/lab-cache", "redis")).Succeeded();
        await SwarmnetAsync("image", "push", "--input", image);
        var file = $"{root}/Orchestrator.Tests/Integration/Probes/redis-sentinel.yaml";
        await SwarmnetAsync("stack", "deploy", "--detach", "-c", file, "r");
        await Eventually.Get("three ready members", () => _cluster.Api.TasksAsync("r_redis"),
            tasks => tasks.Count(task => task.State == "running") == 3, Limit);
        _client = (await _cluster.ContainersAsync(1)).Single();
        _address = (await ShellAsync("getent ahostsv4 primary.redis")).Split(' ')[0];
    }

    /// <summary>Waits until <c>service ps</c> shows a new primary, and the address leads to it.</summary>
    private async Task<Member> PrimaryAsync(Member? former)
    {
        var primary = await Eventually.Get("a new primary", ListedAsync, one => one != null && one != former, Limit);
        await Eventually.Get("the route to Sentinel's master",
            async () => (Peer: await SentinelAsync("get-master-addr-by-name m"), Own: await RedisAsync("client info")),
            seen => seen.Own.Contains($"laddr={seen.Peer.Replace('\n', ':')}"), Limit);
        Assert.That(await RedisAsync("set written yes"), Is.EqualTo("OK"));
        return primary!;
    }

    private async Task<Member?> ListedAsync()
    {
        var rows = await SwarmnetAsync("service", "ps", "--format", "{{.Name}} {{.Node}} {{.Role}}", "r_redis");
        return rows.Split('\n').Select(row => row.Split(' ')).Where(words => words[^1] == "primary")
            .Select(words => new Member(words[0], words[1][^1] - '0')).SingleOrDefault();
    }

    private Task<string> RedisAsync(string command) => ShellAsync($"redis-cli -t 5 -h {_address} {command}");

    private Task<string> SentinelAsync(string command) => ShellAsync($"redis-cli -p 26379 sentinel {command}");

    private async Task<string> ShellAsync(string line) =>
        (await _cluster.Lab.DockerAsync(1, "exec", _client, "sh", "-c", $"{line} 2>&1 || true")).Trim();

    private async Task<string> SwarmnetAsync(params string[] arguments) =>
        (await _cluster.RunAsync(arguments)).Succeeded();

    private sealed record Member(string Name, int Host);
}
