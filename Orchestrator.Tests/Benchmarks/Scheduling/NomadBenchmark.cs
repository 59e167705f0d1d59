using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Scheduling;

/// <summary>swarmnet and Nomad on the same three hosts and engines, each with one server. Both are called over TCP on
/// loopback. Nomad runs without TLS and ACLs, which is its default.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class NomadBenchmark
{
    private const int Hosts = 3;
    private const string Script = "trap 'exit 0' TERM; sleep 36000 & wait";

    private static readonly int Replicas = BenchmarkSize.Of(30, smoke: 3);
    private static readonly int Services = BenchmarkSize.Of(600, smoke: 5);

    private LabCluster _cluster = null!;
    private HttpClient _ours = null!;
    private HttpClient _nomad = null!;
    private int[] _servers = [];

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        var program = await LabTools.RequireAsync("nomad", "nomad");
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts, arguments: ["--host", "tcp://127.0.0.1:2375"]);
        (_ours, _nomad) = (ClientOf(2375), ClientOf(4646));
        var server = StartAgent(program, host: 1);
        await Eventually.Get("Nomad's leader", () => _nomad.ReadAsync("/.well-known/jwks.json"), keys => keys["keys"]!.AsArray().Count > 0);
        _servers = [_cluster.Manager.Pid, server, .. Enumerable.Range(2, Hosts - 1).Select(host => StartAgent(program, host))];
        await Eventually.Get("Nomad's clients", () => _nomad.ReadAsync("/v1/nodes"), nodes => nodes.AsArray()
            .Count(node => (string?)node!["Status"] == "ready" && (bool?)node["Drivers"]?["docker"]?["Healthy"] == true) == Hosts);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        _ours?.Dispose();
        _nomad?.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public Task Create_to_running() => PeerHost.CompareAsync(
        "nomad.start", rounds: 3,
        round => StartAsync(_ours, "/services/create", Service($"start{round}", Replicas), $"/services/start{round}"),
        round => StartAsync(_nomad, "/v1/jobs", Job($"start{round}", Replicas), $"/v1/job/start{round}?purge=true"));

    /// <summary>swarmnet's list has the whole specs, and Nomad's only summaries.</summary>
    [Test]
    public async Task Listing()
    {
        for (var n = 0; n < Services; n++)
        {
            await _ours.CreateAsync("/services/create", Service($"listed{n}", replicas: 0));
            await _nomad.CreateAsync("/v1/jobs", Job($"listed{n}", replicas: 0));
        }
        await ProcessUsage.SettleAsync(_servers);
        await PeerHost.CompareAsync("nomad.list", rounds: 25, _ => ListAsync(_ours, "/services?status=true"), _ => ListAsync(_nomad, "/v1/jobs"));
    }

    private static async Task<TimeSpan> ListAsync(HttpClient api, string path)
    {
        byte[] body = [];
        var took = await PeerHost.TimeAsync(async () => body = await api.GetByteArrayAsync(path));
        Assert.That(JsonNode.Parse(body)!.AsArray(), Has.Count.EqualTo(Services));
        return took;
    }

    private static JsonObject Service(string name, int replicas)
    {
        var service = ServiceSpecs.Service(name, replicas, "busybox:local", "sh", "-c", Script);
        service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" };
        service["TaskTemplate"]!["Resources"] = JsonNode.Parse("""{"Limits": {"MemoryBytes": 33554432}}"""); // Nomad always sets one
        return service;
    }

    private static JsonNode Job(string name, int replicas) => JsonNode.Parse($$"""
        {"Job": {"ID": "{{name}}", "Type": "service", "TaskGroups": [{
          "Name": "main", "Count": {{replicas}}, "EphemeralDisk": {"SizeMB": 30}, "Spreads": [{"Attribute": "${node.unique.id}", "Weight": 100}],
          "Tasks": [{"Name": "main", "Driver": "docker", "Resources": {"CPU": 100, "MemoryMB": 32}, "LogConfig": {"MaxFiles": 2},
            "Config": {"image": "busybox:local", "command": "sh", "args": ["-c", "{{Script}}"]} }] }] } }
        """)!;

    /// <summary>The containers are observed on the engines, not through an orchestrator.</summary>
    private async Task<TimeSpan> StartAsync(HttpClient api, string create, JsonNode workload, string remove)
    {
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var took = await PeerHost.TimeAsync(async () =>
        {
            await api.CreateAsync(create, workload);
            while (await CountContainersAsync() < Replicas)
                await pause.WaitForNextTickAsync();
        });
        (await api.DeleteAsync(remove)).EnsureSuccessStatusCode().Dispose();
        await Eventually.Get("no container", CountContainersAsync, count => count == 0);
        await ProcessUsage.SettleAsync([.. _servers, .. Enumerable.Range(1, Hosts).Select(Lab.EnginePid)]);
        return took;
    }

    private async Task<int> CountContainersAsync() => (await Task.WhenAll(Enumerable.Range(1, Hosts).Select(async host =>
    {
        using var engine = new ApiSocket(Lab.Socket(host));
        return (await engine.ReadAsync("/containers/json")).AsArray().Count;
    }))).Sum();

    private HttpClient ClientOf(int port)
    {
        var client = Lab.Host(1).Http(Eventually.Patience, keepsConnection: true);
        client.BaseAddress = new Uri($"http://127.0.0.1:{port}");
        return client;
    }

    /// <summary>Without the probes for clouds, Consul and Vault, and without the check for updates.</summary>
    private int StartAgent(string program, int host)
    {
        var home = Directory.CreateDirectory($"{Lab.Directory}/nomad{host}").FullName;
        File.WriteAllText($"{home}/agent.hcl", $$"""
            data_dir = "{{home}}/data"
            bind_addr = "{{Lab.Address(host)}}"
            addresses { http = "127.0.0.1" }
            advertise { http = "{{Lab.Address(host)}}" }
            disable_update_check = true
            consul {
              address = "unix://{{home}}/none"
              auto_advertise = false
              server_auto_join = false
              client_auto_join = false
            }
            server {
              enabled = {{(host == 1 ? "true" : "false")}}
              bootstrap_expect = 1
            }
            client {
              enabled = true
              servers = ["{{Lab.Address(1)}}"]
              network_interface = "eth0"
              cpu_total_compute = 100000
              gc_max_allocs = 1000
              gc_disk_usage_threshold = 99
              options = {
                "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
                "driver.allowlist" = "docker"
              }
            }
            plugin "docker" {
              config {
                endpoint = "unix://{{Lab.Socket(host)}}"
                gc { image = false }
              }
            }
            """);
        return PeerHost.Start(Lab, host, program, "agent", "-config", $"{home}/agent.hcl");
    }
}
