using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Metrics;

/// <summary>Real daemons, the real Prometheus, and the alerts of <c>samples/metrics</c>.</summary>
internal sealed class PrometheusTests
{
    private static readonly string Samples = Path.Combine(Programs.RepositoryRoot, "samples", "metrics");

    [SetUp]
    public void Require()
    {
        if (!File.Exists(PrometheusServer.Program))
            Assert.Ignore($"needs {PrometheusServer.Program}");
    }

    [Test]
    [Category("Long")]
    public async Task A_killed_worker_raises_the_alert_for_a_lost_node()
    {
        string[] names = ["manager1", "manager2", "manager3", "worker1", "worker2"];
        await using var daemons = new DaemonGroup();
        foreach (var name in names)
            daemons.Add(await StartAsync(name));
        var first = daemons[0];
        var address = await first.InitAsync(spec: new JsonObject
        {
            ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 1_000_000_000 },
        });
        foreach (var other in daemons.Skip(1))
        {
            var token = (await first.SwarmnetAsync("join-token", "-q", other.Hostname.TrimEnd('1', '2', '3'))).Succeeded();
            (await other.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        }
        await using var prometheus = await PrometheusServer.StartAsync(
            first.Scratch, await Task.WhenAll(daemons.Select(MetricsOfAsync)));
        // Wait for all nodes first, so that each gets tasks.
        await Eventually.Get("five nodes ready, as all managers see it",
            () => prometheus.QueryAsync("sum by (node) (swarmnet_node_ready)", "node"),
            nodes => names.All(name => nodes.GetValueOrDefault(name) == "3"));
        await first.Api.CreateAsync(ServiceSpecs.Web("web", 10));
        await first.Api.WaitRunningAsync("web", 10);
        await Eventually.Get("what the tasks of each node use",
            () => prometheus.QueryAsync("count by (node) (swarmnet_task_memory_bytes{service=\"web\"} > 0)", "node"),
            tasks => names.All(name => tasks.GetValueOrDefault(name) == "2"));
        Assert.That(await prometheus.FiringAsync(), Has.None.StartsWith("SwarmNodeLost"));

        await daemons[^1].Kill9Async();
        await Eventually.Get("the alert", prometheus.FiringAsync, firing => firing.Contains("SwarmNodeLost worker2"));
    }

    [Test]
    public async Task The_format_is_that_of_Prometheus()
    {
        await using var daemon = await StartAsync("manager");
        await daemon.InitAsync();
        var text = Path.Combine(daemon.Scratch, "metrics");
        await File.WriteAllTextAsync(text, (await daemon.Api.GetAsync("/metrics")).Body);
        var result = await Programs.RunAsync("/bin/sh", "-c", $"promtool check metrics <'{text}'");
        // Docker's names are kept as they are.
        Assert.That(result.All.Split('\n', StringSplitOptions.RemoveEmptyEntries), Has.All.Match(
            "^swarm_manager_[a-z]+_total non-counter metrics should not have \"_total\" suffix$"));
    }

    [Test]
    public async Task The_alert_rules_pass_their_promtool_tests() =>
        (await Programs.RunAsync("promtool", "test", "rules", Path.Combine(Samples, "alerts-test.yml"))).Succeeded();

    [Test]
    public async Task Nothing_but_metrics_is_served_on_their_address()
    {
        await using var daemon = await StartAsync("manager");
        using var client = new HttpClient { BaseAddress = new Uri($"http://{await MetricsOfAsync(daemon)}") };
        Assert.That(await client.GetStringAsync("/metrics"), Does.Contain("swarm_node_manager 0"));
        foreach (var path in (string[])["/", "/info", "/v1.41/info", "/_ping", "/swarm", "/services", "/v1.41/metrics"])
            Assert.That((int)(await client.GetAsync(path)).StatusCode, Is.EqualTo(404), path);
        Assert.That((int)(await client.PostAsync("/swarm/init", null)).StatusCode, Is.EqualTo(404));
    }

    private static Task<DaemonProcess> StartAsync(string hostname) => DaemonProcess.StartAsync(new DaemonSetup
    {
        Hostname = hostname, MoreArguments = ["--metrics-addr", "127.0.0.1:0"],
    });

    private static async Task<string> MetricsOfAsync(DaemonProcess daemon) => (await Eventually.Get(
        "the address of the metrics",
        () => Task.FromResult(Regex.Match(daemon.ReadLog(), "metrics are served on http://([0-9.:]+)/")),
        found => found.Success)).Groups[1].Value;
}
