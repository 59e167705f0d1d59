using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Plugins;

/// <summary>The sample sink under real daemons.</summary>
internal sealed class SinkPluginTests
{
    private static readonly string[] WithSamples = ["--plugin-dir", Path.Combine(Programs.RepositoryRoot, "samples/plugins")];

    private DirectoryInfo _output = null!;

    [SetUp]
    public void Begin()
    {
        if (Programs.Find("python3") is null)
            Assert.Ignore("needs python3");
        _output = Directory.CreateTempSubdirectory("swarmnet-sink-");
    }

    [TearDown]
    public void End() => _output?.Delete(recursive: true);

    [Test]
    public async Task Events_and_a_workers_logs_and_metrics_arrive_across_crashes()
    {
        await using DaemonGroup daemons = [];
        daemons.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1", MoreArguments = [.. WithSamples] }));
        daemons.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host2", MoreArguments = [.. WithSamples] }));
        var (manager, worker) = (daemons[0], daemons[1]);
        var address = await manager.InitAsync();
        var token = (await manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await EnableAsync(manager);
        (await manager.SwarmnetAsync("webhook", "create", "--url", "plugin://file-sink", "--event", "*", "archive")).Succeeded();
        var counter = ServiceSpecs.Script("counter", "i=0; while :; do echo $i; i=$((i+1)); sleep 0.05; done");
        counter["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.role==worker") };
        await manager.Api.CreateAsync(counter);

        await MoreLinesAsync("host2", "counter");
        Programs.Kill(Programs.ChildrenOf(worker.Pid).Single(pid => Programs.CommandLine(pid).Contains("plugin.py", StringComparison.Ordinal)));
        await MoreLinesAsync("host2", "counter");
        await worker.Kill9Async();
        await worker.StartAgainAsync();
        var lines = await MoreLinesAsync("host2", "counter");

        AssertCounts(lines);
        var nodeId = (string)(await worker.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!;
        Assert.That($"{lines[0]["namespace"]} {lines[0]["node"]} {lines[0]["nodeId"]}", Is.EqualTo($"default host2 {nodeId}"));
        await Eventually.True("the events", () => Read("host1", "events.jsonl").Where(one => ((string)one["subject"]!).StartsWith("counter", StringComparison.Ordinal))
            .Select(one => (string)one["type"]!).Distinct().Take(2).SequenceEqual(["swarmnet.service.create", "swarmnet.task.running"]));
        await Eventually.True("the metrics", () => File.Exists(PathOf("host1", "metrics.prom")) && File.Exists(PathOf("host2", "metrics.prom")));
        Assert.That(await File.ReadAllTextAsync(PathOf("host1", "metrics.prom")), Does.Contain("\nswarm_manager_leader 1\n"));
    }

    [Test]
    [Category("Lab")]
    [Category("Long")]
    public async Task Docker_logs_resume_and_report_gaps()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, arguments: WithSamples);
        await EnableAsync(cluster.Manager);
        await CreateAsync("counter", "i=0; while :; do echo $i; i=$((i+1)); sleep 0.05; done");
        await CreateAsync("silent", "sleep 3600", "--log-driver", "none");
        await CreateAsync("burst", "echo 0; until [ -e /go ]; do sleep 0.1; done; seq 20000; touch /done; sleep 2; echo 20001; sleep 3600",
            "--log-opt", "max-size=100k", "--log-opt", "max-file=2");
        await MoreLinesAsync("host1", "counter");
        await Eventually.True("the first line of the burst", () => LinesOf("host1", "burst").Count > 0);
        await cluster.Manager.Kill9Async();
        await cluster.Manager.StartAgainAsync();
        await MoreLinesAsync("host1", "counter");

        // The sample responds with 503 while it cannot open its file.
        var log = PathOf("host1", "logs.jsonl");
        await Eventually.Get("a blocked sink", () => Programs.RunAsync("sh", "-c", $"mv {log} {log}.$$ && mkdir {log}"), run => run.ExitCode == 0);
        var burst = (await cluster.Api.RunningAsync("burst")).Single().ContainerId;
        await cluster.Lab.DockerAsync(1, "exec", burst, "sh", "-c", "touch /go; until [ -e /done ]; do sleep 0.1; done; sleep 3");
        Directory.Delete(log);
        (await Programs.RunAsync("sh", "-c", $"ls -tr {log}.* | xargs cat >{log}-before")).Succeeded();
        await Eventually.True("the end of the burst", () => LinesOf("host1", "burst").Any(line => (string)line["text"]! == "20001"));

        var seen = LinesOf("host1", "burst").DistinctBy(line => (string)line["id"]!).ToList();
        Assert.That(seen.Select(line => (string)line["stream"]!), Has.Some.EqualTo("gap"));
        TestContext.Out.WriteLine(string.Join(", ", seen.Index().Where(one => (string)one.Item["stream"]! == "gap")
            .Select(one => $"gap between {seen[one.Index - 1]["text"]} and {seen[one.Index + 1]["text"]}")));
        Assert.That((string)LinesOf("host1", "silent")[0]["text"]!, Does.StartWith("the log cannot be read"));
        await MoreLinesAsync("host1", "counter");
        (await cluster.RunAsync("service", "rm", "counter")).Succeeded();
        await Eventually.Get("the container's removal", () => cluster.ContainersAsync(1), running => running.Length == 2);
        AssertCounts(LinesOf("host1", "counter"));

        async Task CreateAsync(string name, string script, params string[] flags) => (await cluster.RunAsync(
            ["service", "create", "--no-resolve-image", "--stop-grace-period", "1s", "--name", name, .. flags, "busybox:local", "sh", "-c", script])).Succeeded();
    }

    private static void AssertCounts(List<JsonNode> lines)
    {
        var texts = lines.DistinctBy(line => (string)line["id"]!).Select(line => (string)line["text"]!).ToList();
        Assert.That(texts, Is.EqualTo(Enumerable.Range(0, texts.Count).Select(number => $"{number}")), "every line, in order");
    }

    private async Task EnableAsync(DaemonProcess manager)
    {
        (await manager.SwarmnetAsync("plugin", "set", "file-sink", $"directory={_output.FullName}")).Succeeded();
        (await manager.SwarmnetAsync("plugin", "enable", "file-sink")).Succeeded();
    }

    /// <summary>Waits for a line that is written after this call.</summary>
    private Task<List<JsonNode>> MoreLinesAsync(string host, string service)
    {
        var now = TimeProvider.System.GetUtcNow();
        return Eventually.Get(
            $"a new line of {service}", () => Task.FromResult(LinesOf(host, service)), lines => lines is [.., var last] && (DateTimeOffset)last["time"]! > now);
    }

    private List<JsonNode> LinesOf(string host, string service) =>
        [.. Read(host, "logs.jsonl-before").Concat(Read(host, "logs.jsonl")).Where(line => (string)line["service"]! == service)];

    private string PathOf(string host, string file) => Path.Combine(_output.FullName, host, file);

    /// <summary>Without a last line that is still being written.</summary>
    private IEnumerable<JsonNode> Read(string host, string file) => File.Exists(PathOf(host, file))
        ? File.ReadAllText(PathOf(host, file)).Split('\n').SkipLast(1).Select(line => JsonNode.Parse(line)!)
        : [];
}
