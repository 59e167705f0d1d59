using System.Text.Json.Nodes;
using NUnit.Framework.Interfaces;

namespace Orchestrator.Tests.Integration.Samples;

/// <summary>
/// The PostgreSQL, etcd and nginx samples on three managers. Clients on every host write to both databases all the time
/// and record each acknowledged write in a ledger. Faults hit PostgreSQL's host, which also has an etcd member.
/// </summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class ApplicationTests
{
    private const string Postgres = "postgres_db";
    private const string Etcd = "etcd_etcd";
    private const string PostgresLedger = "postgres_ledger";
    private const string EtcdLedger = "etcd_ledger";

    // etcd's JSON API takes keys in base64, and 32 hexadecimal digits are valid base64.
    private const string EtcdWriter = """
        while sleep 0.5; do
          key=$(tr -d - </proc/sys/kernel/random/uuid)
          timeout 5 wget -qO- --post-data "{\"key\":\"$key\"}" http://etcd:2379/v3/kv/put | grep -q revision &&
            echo $key >>/ledger/acknowledged
        done
        """;

    private static readonly int[] Hosts = [1, 2, 3];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private LabCluster _cluster = null!;
    private string[] _nodeIds = [];
    private int _postgresHost;
    private bool _failed;

    private Lab Lab => _cluster.Lab;

    private int[] OtherHosts => [.. Hosts.Where(host => host != _postgresHost)];

    /// <summary>A manager that stays in the quorum.</summary>
    private DaemonProcess Manager => _cluster.Daemon(OtherHosts[0]);

    [OneTimeSetUp]
    public async Task DeployAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts.Length);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Hosts.Select(host => Lab.DockerAsync(host, "load", "-qi", images)));
        await _cluster.PromoteAllAsync();
        _nodeIds = await Task.WhenAll(Hosts.Select(_cluster.NodeIdAsync));

        string[] samples = ["postgres", "etcd", "nginx"];
        await Task.WhenAll(samples.Select(name => RunAsync("stack", "deploy", "--resolve-image", "never",
            "--timeout", "110s", "-c", $"{Programs.RepositoryRoot}/samples/{name}/compose.yaml", name)));
        await RunAsync("service", "create", "-d", "--name", "etcd_writer", "--mode", "global", "--init",
            "--network", "etcd_default", "--mount", $"source={EtcdLedger},target=/ledger", "--no-resolve-image",
            "busybox:local", "sh", "-c", EtcdWriter);
        _postgresHost = HostOf((await Manager.Api.WaitRunningAsync(Postgres, 1))[0]);
        await AssertAllWorkAsync();
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [SetUp]
    public void RequireWorkingCluster() => Assume.That(_failed, Is.False, "an earlier test left the cluster broken");

    [TearDown]
    public async Task ReportFailureAsync()
    {
        if (TestContext.CurrentContext.Result.Outcome.Status != TestStatus.Failed)
            return;
        _failed = true;
        string[] services = [Postgres, "postgres_writer", Etcd, "etcd_writer", "nginx_proxy", "nginx_app"];
        await TestContext.Out.WriteLineAsync((await Manager.SwarmnetAsync(["service", "ps", "--no-trunc", .. services])).All);
        foreach (var service in services)
            await TestContext.Out.WriteLineAsync((await Manager.SwarmnetAsync("service", "logs", "--tail", "5", service)).All);
        foreach (var host in Hosts)
            await TestContext.Out.WriteLineAsync($"--- log of host{host}\n{_cluster.Daemon(host).ReadLog()}");
    }

    [Test]
    public async Task An_update_replaces_every_task_and_loses_no_write()
    {
        string[] services = [Postgres, Etcd, "nginx_proxy", "nginx_app"];
        await Task.WhenAll(services.Select(async service =>
        {
            var before = (await Manager.Api.RunningAsync(service)).Select(task => task.Id).ToArray();
            await RunAsync("service", "update", "--timeout", "110s", "--env-add", "RELEASE=2", service);
            var after = await Manager.Api.WaitRunningAsync(service, before.Length);
            Assert.That(after.Select(task => task.Id).Intersect(before), Is.Empty, service);
        }));
        await AssertAllWorkAsync();
        Assert.That(await RunAsync("volume", "ls"), Does.Match($"postgres_data .*host{_postgresHost}"));
    }

    [Test]
    public async Task A_drain_makes_the_databases_wait_for_their_node_and_loses_no_write()
    {
        await RunAsync("node", "update", "--availability", "drain", $"host{_postgresHost}");
        await Eventually.Get("no running task on the drained node", () => Manager.Api.TasksAsync(),
            tasks => !tasks.Any(task => task.State == "running" && HostOf(task) == _postgresHost), Patience);
        await AssertOnlyPostgresWaitsAsync();
        await RunAsync("node", "update", "--availability", "active", $"host{_postgresHost}");
        await AssertAllWorkAsync();
    }

    [Test]
    public async Task A_partition_starts_no_second_database_and_loses_no_write()
    {
        await Lab.Cut(_postgresHost);
        await Eventually.Get("the node down", () => Manager.Api.GetAsync($"/nodes/{_nodeIds[_postgresHost - 1]}"),
            node => node.Status == 200 && (string?)node.Json["Status"]!["State"] == "down", Patience);
        await AssertOnlyPostgresWaitsAsync();
        await Lab.Heal(_postgresHost);
        await AssertAllWorkAsync();
    }

    [Test]
    public async Task An_engine_restart_loses_no_write()
    {
        await Lab.StopEngine(_postgresHost);
        await Lab.StartEngine(_postgresHost);
        await AssertAllWorkAsync();
    }

    [Test]
    public async Task A_power_cut_of_all_hosts_loses_no_write()
    {
        await Task.WhenAll(Hosts.Select(Lab.Reboot));
        await Task.WhenAll(Hosts.Select(host => _cluster.Daemon(host).StartAgainAsync()));
        await AssertAllWorkAsync();
    }

    private async Task AssertOnlyPostgresWaitsAsync()
    {
        await Eventually.Get("a task that waits for PostgreSQL's volume", () => Manager.Api.TasksAsync(Postgres),
            tasks => tasks.Any(task => task.State == "pending" && task.Error.Contains("postgres_data")));
        await WaitForWritesAsync(EtcdLedger, OtherHosts);
        await WaitForProxyAsync(OtherHosts);
    }

    private async Task AssertAllWorkAsync()
    {
        await Task.WhenAll(WaitForWritesAsync(PostgresLedger, Hosts), WaitForWritesAsync(EtcdLedger, Hosts));
        await WaitForProxyAsync(Hosts);

        // The ledgers are read first: every write in them was acknowledged before the query began.
        var rows = Hosts.SelectMany(host => Acknowledged(PostgresLedger, host)).ToArray();
        var keys = Hosts.SelectMany(host => Acknowledged(EtcdLedger, host)).ToArray();
        var table = (await QueryAsync(Postgres, 1, "psql", "-U", "postgres", "-Atc", "SELECT id FROM writes"))[0];
        Assert.That(rows.Except(table.Output.Split('\n')), Is.Empty, "acknowledged rows that PostgreSQL lacks");
        foreach (var member in await QueryAsync(Etcd, 3, "etcdctl", "get", "", "--prefix", "-w", "json"))
        {
            var stored = JsonNode.Parse(member.Output)!["kvs"]!.AsArray().Select(pair => (string)pair!["key"]!);
            Assert.That(keys.Except(stored), Is.Empty, "acknowledged keys that an etcd member lacks");
        }

        string[] volumes = ["postgres_data", "etcd-data-1", "etcd-data-2", "etcd-data-3"];
        foreach (var volume in volumes)
            Assert.That(Hosts.Count(host => Directory.Exists(PathOf(volume, host))), Is.EqualTo(1), $"copies of {volume}");
        await TestContext.Out.WriteLineAsync($"found all {rows.Length} acknowledged rows and {keys.Length} keys");
    }

    /// <summary>Waits for two more writes from each host, because the first may have begun before the call.</summary>
    private Task WaitForWritesAsync(string ledger, int[] hosts) => Task.WhenAll(hosts.Select(host =>
    {
        var target = Acknowledged(ledger, host).Length + 2;
        return Eventually.True(
            $"new writes in {ledger} of host{host}", () => Acknowledged(ledger, host).Length >= target, Patience);
    }));

    private async Task WaitForProxyAsync(int[] hosts)
    {
        await Manager.Api.WaitRunningAsync("nginx_app", 2, Patience);
        await Manager.Api.WaitRunningAsync("nginx_proxy", 2, Patience);
        foreach (var host in hosts)
            await Eventually.Get($"a response through nginx at host{host}",
                () => Lab.ClientAsync("curl", "-sSm5", $"http://{Lab.Address(host)}:8080/"),
                response => response.Output.StartsWith("hello from app-", StringComparison.Ordinal));
    }

    /// <summary>Runs a command in every task of a service. Retries, because a task may be about to be replaced.</summary>
    private Task<ProgramResult[]> QueryAsync(string service, int replicas, params string[] command) => Eventually.Get(
        $"a response from every task of {service}",
        async () => await Task.WhenAll((await Manager.Api.WaitRunningAsync(service, replicas, Patience)).Select(task =>
            Programs.RunAsync("docker", ["-H", $"unix://{Lab.Socket(HostOf(task))}", "exec", task.ContainerId, .. command]))),
        results => results.All(result => result.ExitCode == 0));

    /// <summary>The complete lines of a host's ledger, read from its disk rather than through the cluster.</summary>
    private string[] Acknowledged(string ledger, int host)
    {
        var path = $"{PathOf(ledger, host)}/acknowledged";
        return File.Exists(path) ? File.ReadAllText(path).Split('\n')[..^1] : [];
    }

    private string PathOf(string volume, int host) => $"{Lab.Directory}/{host}/data/volumes/{volume}/_data";

    private int HostOf(TaskReading task) => Array.IndexOf(_nodeIds, task.NodeId) + 1;

    private async Task<string> RunAsync(params string[] arguments) => (await Manager.SwarmnetAsync(arguments)).Succeeded();
}
