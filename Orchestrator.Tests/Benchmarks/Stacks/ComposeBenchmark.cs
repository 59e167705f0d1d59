using System.Diagnostics;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Benchmarks.Stacks;

/// <summary>Everyday deployments and a reboot, with default settings, beside Docker Compose on the same engine.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class ComposeBenchmark
{
    private static readonly TimeSpan RequestInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);
    private static readonly string[] Up = ["up", "--build", "--wait"];

    [TestCase(1, 1, 5)]
    [TestCase(10, 3, 3)]
    public async Task A_changed_and_an_unchanged_deployment(int sites, int hosts, int rounds)
    {
        (sites, rounds) = (BenchmarkSize.Of(sites, Math.Min(sites, 2)), BenchmarkSize.Of(rounds, 1));
        await using var cluster = await StartAsync(hosts);
        var environment = await EnvironmentAsync(cluster.Lab);
        var own = new BuiltProject(cluster.Manager.Scratch, "own", sites, environment);
        var peer = new BuiltProject(cluster.Manager.Scratch, "peer", sites, environment);
        await own.DeployAsync(cluster.Manager);
        await peer.ComposeAsync(Up);

        var times = new List<(string Figure, TimeSpan Took)>();
        for (var round = 1; round <= rounds; round++)
        {
            peer.Change($"v{round}");
            times.Add(("compose", await peer.ComposeAsync(Up)));
            var (served, returned) = await UpdateAsync(cluster, own, $"v{round}");
            times.AddRange(("served", served), ("return_delay", returned - served));
            times.Add(("unchanged_compose", await peer.ComposeAsync(Up)));
            times.Add(("unchanged", await own.DeployAsync(cluster.Manager)));
        }

        var medians = times.GroupBy(time => time.Figure, time => time.Took.TotalSeconds).ToDictionary(all => all.Key, Figures.Median);
        foreach (var (figure, seconds) in medians)
            Figures.Report($"compose.sites_{sites}.{figure}_s", seconds, "s");
        Figures.Report($"compose.sites_{sites}.served_to_compose", medians["served"] / medians["compose"], "ratio");
        Figures.Report($"compose.sites_{sites}.unchanged_to_compose", medians["unchanged"] / medians["unchanged_compose"], "ratio");
    }

    /// <param name="parallelism">0 replaces all replicas at once, as Compose always does</param>
    [TestCase("parallel", 0, false)]
    [TestCase("classic_store", 1, true)]
    public async Task A_changed_site_with_other_settings(string name, int parallelism, bool usesOverlay2)
    {
        await using var cluster = await StartAsync(hosts: 1, usesOverlay2 ? [1] : null);
        var environment = await EnvironmentAsync(cluster.Lab);
        var own = new BuiltProject(
            cluster.Manager.Scratch, "own", 1, environment, deployKeys: $"update_config: {{parallelism: {parallelism}}}");
        var peer = new BuiltProject(cluster.Manager.Scratch, "peer", 1, environment);
        await own.DeployAsync(cluster.Manager);
        await peer.ComposeAsync(Up);

        List<double> served = [], compose = [];
        for (var round = 1; round <= BenchmarkSize.Of(5, smoke: 1); round++)
        {
            peer.Change($"v{round}");
            compose.Add((await peer.ComposeAsync(Up)).TotalSeconds);
            served.Add((await UpdateAsync(cluster, own, $"v{round}")).Served.TotalSeconds);
        }
        Figures.Report($"compose.{name}.compose_s", Figures.Median(compose), "s");
        Figures.Report($"compose.{name}.served_s", Figures.Median(served), "s");
        Figures.Report($"compose.{name}.served_to_compose", Figures.Median(served) / Figures.Median(compose), "ratio");
    }

    [Test]
    public async Task Four_services_from_one_Dockerfile()
    {
        await using var cluster = await StartAsync(hosts: 1);
        var (folder, environment) = (cluster.Manager.Scratch, await EnvironmentAsync(cluster.Lab));
        await File.WriteAllTextAsync($"{folder}/Dockerfile", "FROM busybox:local\nCOPY compose.yaml /\nCMD [\"sleep\", \"99999\"]\n");
        await File.WriteAllTextAsync($"{folder}/.dockerignore", "*\n!compose.yaml\n");
        await File.WriteAllTextAsync($"{folder}/compose.yaml", """
            services:
              migrate: {build: ., command: "true", restart: "no"}
              web: &app {build: ., init: true, depends_on: {migrate: {condition: service_completed_successfully}}}
              worker: *app
              cron: {build: ., command: "true", deploy: {mode: replicated-job, labels: {swarmnet.schedule: "0 3 1 1 *"}}}
            """);
        string[] own = [cluster.Manager.Program, "--host", $"unix://{cluster.Manager.Socket}", "stack", "deploy", "--build", "own"];
        string[] peer = [await LabTools.RequireAsync("docker-compose"), "--project-name", "peer", "up", "--build", "--detach"];
        foreach (var (name, command) in new[] { ("swarmnet", own), ("compose", peer) })
        {
            var first = await RunAsync(["BUILDKIT_PROGRESS=plain", .. command]); // swarmnet hides a quick build's output
            Figures.Report($"compose.shared.{name}.builds", first.Lines.Count(line => line.Contains("load build definition")), "builds");
            var unchanged = await RunAsync(command);
            Figures.Report($"compose.shared.{name}.unchanged_lines", unchanged.Lines.Length, "lines");
            Figures.Report($"compose.shared.{name}.unchanged_s", unchanged.Took.TotalSeconds, "s");
        }

        async Task<(string[] Lines, TimeSpan Took)> RunAsync(string[] command)
        {
            var start = new ProcessStartInfo("/usr/bin/env", [.. environment, .. command]) { WorkingDirectory = folder };
            var result = await Programs.RunAsync(start, TimeSpan.FromMinutes(5));
            result.Succeeded();
            return ((result.Errors + result.Output).TrimEnd().Split('\n'), result.Took);
        }
    }

    /// <summary>On separate hosts, because an engine restores all its containers before it responds.</summary>
    [Test]
    public async Task A_reboot()
    {
        await using var cluster = await StartAsync(hosts: 1);
        var site = new BuiltProject(cluster.Manager.Scratch, "own", 1, await EnvironmentAsync(cluster.Lab));
        await site.DeployAsync(cluster.Manager);
        await using var lab = await Lab.UpAsync(1);
        await new BuiltProject(cluster.Manager.Scratch, "peer", 1, await EnvironmentAsync(lab), _ => "ports: [8080-8081:80]")
            .ComposeAsync(Up);

        var (own, peer) = (new List<double>(), new List<double>());
        for (var round = 0; round < BenchmarkSize.Of(3, smoke: 1); round++)
        {
            peer.Add(await RebootAsync(lab, () => Task.CompletedTask, 8080, site.Domains[0]));
            own.Add(await RebootAsync(cluster.Lab, cluster.Manager.StartAgainAsync, 80, site.Domains[0]));
        }
        Figures.Report("compose.reboot.compose_s", Figures.Median(peer), "s");
        Figures.Report("compose.reboot.swarmnet_s", Figures.Median(own), "s");
        Figures.Report("compose.reboot.delay_s", Figures.Median(own) - Figures.Median(peer), "s");
    }

    private static async Task<LabCluster> StartAsync(int hosts, int[]? overlay2Hosts = null)
    {
        var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts, overlay2Hosts: overlay2Hosts);
        await cluster.MustAsync("update --dispatcher-heartbeat 1s"); // the default, which lab clusters relax
        return cluster;
    }

    /// <summary>An attestation gives each build a new ID, for which Compose would replace unchanged containers.</summary>
    private static async Task<string[]> EnvironmentAsync(Lab lab) =>
        [$"DOCKER_HOST=unix://{lab.Socket(1)}", "BUILDX_NO_DEFAULT_ATTESTATIONS=1", .. await LabTools.RequireBuildKitAsync(lab.Directory)];

    /// <summary>Sends requests throughout, none of which may fail.</summary>
    /// <returns>the times until all new tasks ran and the last old response had come, and until the command returned</returns>
    private static async Task<(TimeSpan Served, TimeSpan Returned)> UpdateAsync(LabCluster cluster, BuiltProject project, string version)
    {
        using var http = cluster.Lab.Client.Http(RequestTimeout, keepsConnection: true);
        using var timer = new PeriodicTimer(RequestInterval);
        var before = await RunningAsync(cluster);
        project.Change(version);
        var start = Stopwatch.GetTimestamp();
        var deployment = project.DeployAsync(cluster.Manager);
        var (served, isReplaced) = (TimeSpan.Zero, false);
        for (var request = 0; !deployment.IsCompleted && await timer.WaitForNextTickAsync(); request++)
        {
            var text = await GetAsync(http, cluster.Lab, 80, project.Domains[request % project.Domains.Length]);
            if (!isReplaced || !text.StartsWith($"{version} ", StringComparison.Ordinal))
                served = Stopwatch.GetElapsedTime(start);
            // The list costs CPU time in proportion to the sites.
            if (!isReplaced && request % project.Domains.Length == 0)
                isReplaced = (await RunningAsync(cluster)).Except(before).Count() == 2 * project.Domains.Length;
        }
        var returned = await deployment;
        Assert.That(isReplaced, "every replica runs the new version when the command returns");
        return (served, returned);
    }

    private static async Task<string[]> RunningAsync(LabCluster cluster) =>
    [
        .. from task in (await cluster.Api.ReadAsync("""/tasks?filters={"desired-state":["running"]}""")).AsArray()
           where (string?)task["Status"]!["State"] == "running"
           select (string)task["ID"]!,
    ];

    /// <summary>Cuts the host's power, then starts the engine and the daemon together, as systemd does.</summary>
    /// <returns>seconds from the engine's start until the site responds</returns>
    private static async Task<double> RebootAsync(Lab lab, Func<Task> startDaemon, int port, string domain)
    {
        await lab.HangEngine(1);
        File.Delete($"{lab.Directory}/1/pid"); // so that the reboot does not start the engine
        await lab.Reboot(1);
        using var http = lab.Client.Http(RequestTimeout);
        var start = Stopwatch.GetTimestamp();
        var starts = Task.WhenAll(lab.StartEngine(1), startDaemon());
        await Eventually.Get("a response of the site", () => GetAsync(http, lab, port, domain), text => text.StartsWith("first ", StringComparison.Ordinal));
        var took = Stopwatch.GetElapsedTime(start);
        await starts;
        await Eventually.Get("healthy containers", () => lab.DockerAsync(1, "ps", "-q", "--filter", "health=healthy"),
            ids => ids.Count(character => character == '\n') == 3);
        return took.TotalSeconds;
    }

    private static async Task<string> GetAsync(HttpClient http, Lab lab, int port, string domain)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{lab.Address(1)}:{port}/") { Headers = { Host = domain } };
        using var response = await http.SendAsync(request);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }
}
