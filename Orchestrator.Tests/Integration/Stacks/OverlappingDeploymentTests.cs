using System.Collections.Concurrent;
using System.Diagnostics;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Three pipelines deploy one stack at random moments under load, each through another manager.</summary>
[Category("Lab"), Category("Quiet"), Category("Long"), NonParallelizable]
public sealed class OverlappingDeploymentTests
{
    private const int Clients = 3;
    private const int Versions = 30;
    private const int RequestsASecond = 10;
    private const string Host = "shop.test";

    private readonly ConcurrentDictionary<int, ProgramResult> _results = new();
    private LabCluster _cluster = null!;
    private SteadyLoad _load = null!;

    private string Folder => _cluster.Manager.Scratch;

    [Test]
    public async Task No_request_fails_no_migration_is_interrupted_and_every_exit_code_is_true()
    {
        await using var cluster = _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Clients);
        await cluster.PromoteAllAsync();
        Directory.CreateDirectory($"{Folder}/runs");
        (await Programs.RunAsync(Deploy(client: 1, version: 0))).Succeeded();
        var gateways = Enumerable.Range(1, Clients).Select(host => cluster.Lab.At(host, 80)).ToList();
        await using var load = _load = SteadyLoad.Start(cluster.Lab.Client, gateways, RequestsASecond, "/api/version", Host);

        await Task.WhenAll(Enumerable.Range(1, Clients).Select(RunPipelineAsync));
        await DeployWithoutClientAndLeaderAsync(Versions + 1);

        var traffic = await load.EndAsync();
        foreach (var (version, result) in _results.OrderBy(pair => pair.Key))
            await TestContext.Out.WriteLineAsync($"{version}: exit code {result.ExitCode}");
        await TestContext.Out.WriteLineAsync($"{traffic.Count} requests: {string.Join(' ', traffic.Answers)}");
        var log = await File.ReadAllLinesAsync($"{Folder}/runs/migrations");
        using var all = Assert.EnterMultipleScope();
        Assert.That(traffic.Failures, Is.Empty);
        Assert.That(traffic.Answers.Keys, Is.All.Match(@"^v\d+$"));
        Assert.That(log.Chunk(2).Select(run => string.Join(' ', run)), Is.All.Match(@"^begin (\d+) end \1$"));
        Assert.That(_results.Values.Count(result => result.ExitCode == ExitCode.Ok), Is.GreaterThan(2));
        foreach (var (version, result) in _results)
            if (result.ExitCode == ExitCode.Ok)
                Assert.That(!IsBroken(version) && traffic.Answers.ContainsKey($"v{version}"), $"version {version}: {result}");
            else if (!IsBroken(version))
                Assert.That(result.Errors, Does.Contain("was superseded by"), $"version {version}");
    }

    private static bool IsBroken(int version) => version % 9 is 2 or 6 or 7;

    private static string SiteOf(int version) => version / 4 % 2 == 0 ? "web" : "site";

    private async Task RunPipelineAsync(int client)
    {
        var random = new Random(client);
        for (var version = client; version <= Versions; version += Clients)
        {
            await PauseAsync(random.Next(1, 50));
            _results[version] = await Programs.RunAsync(Deploy(client, version));
        }
    }

    /// <summary>Measured in responses, so that a slow machine also deploys less often.</summary>
    private async Task PauseAsync(int seconds)
    {
        for (var second = 0; second < seconds; second++)
            await _load.AnsweredMoreAsync(RequestsASecond);
    }

    /// <summary>Kills both while the migration runs. Another leader completes the deployment, and prunes.</summary>
    private async Task DeployWithoutClientAndLeaderAsync(int version)
    {
        using (var client = Process.Start(Deploy(client: 1, version, site: "last"))!)
        {
            await Eventually.True("the migration", () => File.ReadAllLines($"{Folder}/runs/migrations").Contains($"begin {version}"));
            client.Kill();
        }
        var name = GroupReadings.Leader(await _cluster.Api.ReadAsync("/nodes"));
        var leader = _cluster.Daemon(Enumerable.Range(1, Clients).Single(host => $"host{host}" == name));
        await leader.Kill9Async();
        await PauseAsync(5);
        await leader.StartAgainAsync();
        await Eventually.Get(
            "the pruning", () => _cluster.RunAsync("stack", "services", "--format", "{{.Name}}", "shop"),
            services => services.Output == "shop_last\nshop_migrate\n");
        await Eventually.Get(
            "the outcome", () => _cluster.Api.ReadAsync("/swarmnet/v1/stacks/shop/revisions"),
            history => (string?)history.AsArray()[^1]!["Status"] == "deployed");
        await PauseAsync(3);
        Assert.That(await _cluster.Lab.Client.FetchAsync(_cluster.Lab.Address(2), $"http://{Host}/api/version"), Is.EqualTo($"v{version}\n"));
    }

    private ProcessStartInfo Deploy(int client, int version, string? site = null)
    {
        var (file, port) = ($"{Folder}/{version}.yaml", 8000 + (version / 2 % 2));
        var (migrationEnd, serverStart) = !IsBroken(version) ? ("true", "true") : version % 9 == 6 ? ("false", "true") : ("true", "exit 1");
        var path = version % 5 < 2 ? $",{Host}/api={port}" : "";
        File.WriteAllText(file, $$"""
            services:
              migrate:
                image: busybox:local
                init: true
                command: [sh, -c, "echo begin {{version}} >>/log/migrations; sleep 3; echo end {{version}} >>/log/migrations; {{migrationEnd}}"]
                volumes: ["{{Folder}}/runs:/log"]
              {{site ?? SiteOf(version)}}:
                image: busybox:local
                init: true
                command: [sh, -c, "{{serverStart}}; mkdir -p /www/api; echo v{{version}} >/www/api/version; exec httpd -f -p {{port}} -h /www"]
                healthcheck: {test: "wget -qO- http://127.0.0.1:{{port}}/api/version", interval: 2s}
                depends_on: {migrate: {condition: service_completed_successfully} }
                deploy: {replicas: 2, labels: {swarmnet.domain: "{{Host}}={{port}}{{path}}", swarmnet.domain.tls: "off"} }
            """);
        var daemon = _cluster.Daemon(client);
        return new(
            daemon.Program,
            ["--host", $"unix://{daemon.Socket}", "stack", "deploy", "-q", "--prune", "--resolve-image", "never", "-c", file, "shop"]);
    }
}
