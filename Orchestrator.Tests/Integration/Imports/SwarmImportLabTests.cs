using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Imports.Planning;

namespace Orchestrator.Tests.Integration.Imports;

/// <summary>Docker's Swarm mode and swarmnet on the same two hosts, of which the first manages both.</summary>
[Category("Lab")]
[Category("Long")]
[NonParallelizable]
internal sealed class SwarmImportLabTests
{
    private const string Shop = """
        version: "3.8"
        services:
          db:
            image: postgres:17
            environment: { POSTGRES_PASSWORD_FILE: /run/secrets/password }
            secrets: [password]
            volumes: ["data:/var/lib/postgresql/data"]
            healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 1s, start_period: 3m }
            stop_grace_period: 1m
          web:
            image: nginx:latest
            ports: ["8080:80"]
            secrets: [key]
            configs: [site]
            deploy: { replicas: 2, update_config: { order: start-first, delay: 30s } }
          agent:
            image: nginx:latest
            ports: [{ target: 80, published: 8081, mode: host }]
            deploy: { mode: global, placement: { constraints: [node.labels.tier==app] } }
        networks: { default: { attachable: true } }
        volumes: { data: {} }
        secrets: { password: { file: ./password }, key: { file: ./key } }
        configs: { site: { file: ./password } }
        """;

    /// <summary>A second writer on the volume leaves the file "overlap", and so does an unclean stop.</summary>
    private const string Member = """
        mkdir /data/lock || touch /data/overlap
        echo "$SLOT" >>/data/starts
        trap 'sleep 3; rmdir /data/lock; exit' TERM
        sleep 3600 & wait
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);
    private static readonly byte[] Key = [.. Enumerable.Range(0, 70_000).Select(at => (byte)(at * 7))];
    private static readonly int[] Hosts = [1, 2];

    private readonly List<DaemonProcess> _daemons = [];
    private Lab _lab = null!;

    private DaemonProcess Manager => _daemons[0];

    private string From => $"unix://{_lab.Socket(1)}";

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _lab = await Lab.UpAsync(Hosts.Length);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Hosts.Select(host => _lab.DockerAsync(host, "load", "-qi", images)));
        await DockerAsync("swarm", "init", "--advertise-addr", _lab.Address(1), "--dispatcher-heartbeat", "20s");
        await _lab.DockerAsync(2, "swarm", "join", "--token", await DockerAsync("swarm", "join-token", "-q", "worker"), _lab.Address(1));
        foreach (var host in Hosts)
        {
            await DockerAsync("node", "update", "--label-add", "tier=app", $"host{host}");
            _daemons.Add(await DaemonProcess.StartAsync(LabCluster.SetupOf(_lab, host, "docker") with { Listen = "0.0.0.0:2387" }));
        }
        await SwarmnetAsync(
            "init", "--advertise-addr", $"{_lab.Address(1)}:2387", "--data-path-port", "4799", "--dispatcher-heartbeat", "20s");
        var token = await SwarmnetAsync("join-token", "-q", "worker");
        (await _daemons[1].SwarmnetAsync("join", "--token", token, $"{_lab.Address(1)}:2387")).Succeeded();
        await Eventually.Get("two ready nodes", () => SwarmnetAsync("node", "ls"), text => text.Split("Ready").Length == 3);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task A_stack_with_PostgreSQL_is_cut_over_and_taken_back_with_every_row()
    {
        var file = Path.Combine(Manager.Scratch, "compose.yaml");
        await File.WriteAllTextAsync(file, Shop);
        await File.WriteAllTextAsync(Path.Combine(Manager.Scratch, "password"), "correct-horse");
        await File.WriteAllBytesAsync(Path.Combine(Manager.Scratch, "key"), Key);
        // The database runs on the worker without a constraint, and the manager has an empty volume of the same name.
        await DockerAsync("volume", "create", "shop_data");
        await DockerAsync("node", "update", "--availability", "pause", "host1");
        await DockerAsync("stack", "deploy", "--resolve-image", "never", "-c", file, "shop");
        await SqlAsync("CREATE TABLE phases (id serial, name text)");
        await DockerAsync("node", "update", "--availability", "active", "host1");
        await Eventually.Get("the agents", () => ContainersAsync(1, "shop_agent"), ids => ids.Length == 1, Patience);
        await CheckAsync("swarm", "swarm");
        var specs = await SpecsAsync("shop_db", "shop_web", "shop_agent");

        var plan = await ImportAsync("swarm", "shop");
        Assert.That(plan, Does.Contain("+ volume shop_data: bound to node host2").And.Contain("Blocked: 0. Warnings to accept: 0."));
        Assert.That(await SpecsAsync("shop_db", "shop_web", "shop_agent"), Is.EqualTo(specs));

        await ImportAsync("cutover", "--read-secrets", "busybox:local", "shop");
        await CheckAsync("swarmnet", "swarm,swarmnet");
        Assert.That(await DockerAsync("service", "ls", "--format", "{{.Name}}"), Does.Not.Contain("swarmnet-import"));
        Assert.That(await _lab.DockerAsync(2, "ps", "-aq", "--filter", "status=exited", "--filter", "name=shop_db"), Is.Not.Empty);
        var sum = await SwarmnetAsync("exec", "shop_web", "sha256sum", "/run/secrets/key");
        Assert.That(sum, Does.StartWith(Convert.ToHexStringLower(System.Security.Cryptography.SHA256.HashData(Key))));
        Assert.That(await SwarmnetAsync("exec", "shop_web", "nslookup", "-type=a", "db."), Does.Contain("Address: 10."));

        await SwarmnetAsync("stack", "deploy", "--resolve-image", "never", "--quiet", "-c", file, "shop");
        await CheckAsync("swarmnet", "swarm,swarmnet,swarmnet");

        await ImportAsync("rollback", "shop");
        await CheckAsync("swarm", "swarm,swarmnet,swarmnet,swarm");
        Assert.That(await SpecsAsync("shop_db", "shop_web", "shop_agent"), Is.EqualTo(specs));
        Assert.That(await SwarmnetAsync("service", "ls", "--format", "{{.Name}}"), Does.Not.Contain("shop_"));

        async Task CheckAsync(string system, string rows)
        {
            await SqlAsync($"INSERT INTO phases (name) VALUES ('{system}')");
            Assert.That(await SqlAsync("SELECT string_agg(name, ',' ORDER BY id) FROM phases"), Is.EqualTo(rows));
            Assert.That(await ContainersAsync(1, "shop_db"), Is.Empty);
            foreach (var host in Hosts)
            {
                var owners = await _lab.DockerAsync(host, "ps", "--filter", "name=shop_", "--format", "{{.Label \"swarmnet.task.id\"}}");
                Assert.That(owners.Split('\n').SkipLast(1).Select(id => id.Length > 0 ? "swarmnet" : "swarm"), Is.Not.Empty.And.All.EqualTo(system));
                await GetAsync(host, 8081);
                // Swarm's routing mesh needs IPVS, which not every kernel has.
                if (system == "swarmnet" || File.Exists("/proc/net/ip_vs"))
                    await GetAsync(host, 8080);
            }
        }

        Task GetAsync(int host, int port) => Eventually.Get(
            $"a response from port {port} of host{host}",
            () => _lab.ClientAsync("curl", "-sfm", "3", $"http://{_lab.Address(host)}:{port}/ok"),
            result => result.ExitCode == 0);
    }

    [Test]
    public async Task Killed_commands_are_finished_or_reversed_and_each_slot_keeps_its_volume()
    {
        await DockerAsync(
            "service", "create", "-q", "--no-resolve-image", "--name", "ring", "--replicas", "3", "--env", "SLOT={{.Task.Slot}}",
            "--mount", "source=ring-{{.Task.Slot}},target=/data", "busybox:local", "sh", "-c", Member);
        var (specs, volumes) = (await SpecsAsync("ring"), await VolumesAsync());

        await KillAtAsync("cutover", "Waiting for Swarm's containers");
        await ImportAsync("rollback", "ring");
        await KillAtAsync("cutover", "Binding volume ring-2");
        await KillAtAsync("cutover", "Creating service");
        await ImportAsync("cutover", "ring");
        await KillAtAsync("rollback", "Waiting for the containers");
        await ImportAsync("cutover", "ring");
        await KillAtAsync("rollback", "Waiting for slot 2");
        await ImportAsync("cutover", "ring");
        await KillAtAsync("rollback", "Waiting for slot 2");
        await ImportAsync("rollback", "ring");

        Assert.That(await SpecsAsync("ring"), Is.EqualTo(specs));
        Assert.That(await VolumesAsync(), Is.EqualTo(volumes));
        Assert.That(await DockerAsync("node", "inspect", "-f", "{{json .Spec}}", "host1", "host2"), Does.Not.Contain("pause").And.Not.Contain(ObjectPlan.PausedLabel));
        var files = new List<string>();
        foreach (var host in Hosts)
            foreach (var id in await ContainersAsync(host, "ring"))
                files.Add(await _lab.DockerAsync(host, "exec", id, "ls", "/data"));
        Assert.That(files, Has.Count.EqualTo(3).And.All.EqualTo("lock\nstarts\n"));

        async Task<string[]> VolumesAsync() =>
            await Task.WhenAll(Hosts.Select(host => _lab.DockerAsync(host, "volume", "ls", "-q", "--filter", "name=ring")));

        async Task KillAtAsync(string command, string line)
        {
            using var process = Process.Start(new ProcessStartInfo(
                Programs.Swarmnet, ["-H", $"unix://{Manager.Socket}", "import", command, "--from", From, "ring"])
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            try
            {
                while (await process.StandardOutput.ReadLineAsync().WaitAsync(Patience) is { } text)
                    if (text.StartsWith(line, StringComparison.Ordinal))
                        return;
                Assert.Fail($"{command} ended before \"{line}\": {await process.StandardError.ReadToEndAsync()}");
            }
            finally
            {
                process.Kill();
                await process.WaitForExitAsync();
            }
        }
    }

    private async Task<string> ImportAsync(string command, params string[] arguments)
    {
        var result = await Manager.SwarmnetAsync(["import", command, "--from", From, .. arguments]);
        await TestContext.Out.WriteLineAsync($"import {command}: {result}");
        return result.Succeeded();
    }

    private async Task<string> SwarmnetAsync(params string[] arguments) => (await Manager.SwarmnetAsync(arguments)).Succeeded();

    private async Task<string> DockerAsync(params string[] arguments) => (await _lab.DockerAsync(1, arguments)).Trim();

    private async Task<string[]> ContainersAsync(int host, string service) =>
        (await _lab.DockerAsync(host, "ps", "-q", "--filter", $"label=com.docker.swarm.service.name={service}"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task<string[]> SpecsAsync(params string[] services)
    {
        using var engine = new ApiSocket(_lab.Socket(1));
        JsonNode[] found = await Task.WhenAll(services.Select(name => engine.ReadAsync($"/services/{name}")));
        return [.. found.Select(service => service["Spec"]!.ToJsonString())];
    }

    /// <summary>Over TCP and with the secret, in whichever system runs the database.</summary>
    private async Task<string> SqlAsync(string statement)
    {
        var ids = await Eventually.Get(
            "a healthy database on host2",
            () => _lab.DockerAsync(2, "ps", "-q", "--filter", "name=shop_db", "--filter", "health=healthy"),
            text => text.Length > 0, Patience);
        return (await _lab.DockerAsync(
            2, "exec", ids.Trim(), "sh", "-c", "PGPASSWORD=$(cat /run/secrets/password) psql -qAt -h 127.0.0.1 -U postgres -c \"$0\"",
            statement)).Trim();
    }
}
