using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Traffic;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TrafficEndpointTests
{
    private static readonly DateTimeOffset Noon = new(2100, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider _time = new();
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.ApplyAsync([.. "abc".Select(id => Change.Create(ScriptedNodes.WithProxy(ApiHost.SampleNode($"{id}", $"host-{id}"))))]);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task No_node_is_asked_while_no_service_uses_the_proxy()
    {
        await _host.CreateServiceAsync("plain");
        var nodes = Script((_, _, _) => Task.CompletedTask);
        Assert.That((await _host.GetAsync("/swarmnet/v1/traffic")).Json.ToJsonString(), Is.EqualTo("""{"Services":[],"Warnings":[]}"""));
        Assert.That(nodes.Opened, Is.Empty);
    }

    [Test]
    public async Task Rates_are_summed_over_the_nodes_that_respond_and_clients_share_a_poll()
    {
        var web = await CreateAsync("web");
        var nodes = Script((node, _, stream) => node.Value == "c" ? Task.CompletedTask : ScriptedNodes.SendAsync(stream, new NodeTraffic
        {
            Window = TimeSpan.FromSeconds(node.Value == "a" ? 10 : 2), Requests = [Row(web, "gateway")],
        }), _time);
        var pending = _host.GetAsync("/swarmnet/v1/traffic");
        await Eventually.True("three streams", () => nodes.Opened.Count == 3);
        await Eventually.True("the timeout of the silent node", () =>
        {
            _time.Advance(pending.IsCompleted ? TimeSpan.Zero : TimeSpan.FromMilliseconds(100));
            return pending.IsCompleted;
        });
        var traffic = (await pending).Json;
        Assert.That(traffic["Services"]![0]!["Rates"]!.ToJsonString(),
            Is.EqualTo("""{"Requests":60,"Errors":6,"Retries":3,"Limited":0,"P50Ms":1.75,"P95Ms":2.425,"P99Ms":2.485}"""));
        Assert.That(traffic["Warnings"]!.ToJsonString(), Is.EqualTo("""["the traffic of node host-c is missing: it did not respond within 5 s"]"""));
        await _host.GetAsync("/swarmnet/v1/traffic");
        Assert.That(nodes.Opened, Has.Count.EqualTo(3));
    }

    [Test]
    public async Task The_rates_come_with_the_shortest_window_of_a_node()
    {
        var web = await CreateAsync("web");
        Script((node, _, stream) => ScriptedNodes.SendAsync(stream, node.Value == "c"
            ? new NodeTraffic()
            : new NodeTraffic { Window = TimeSpan.FromSeconds(node.Value == "a" ? 30 : 2), Requests = [Row(web, "gateway")] }));
        Assert.That((double?)(await _host.GetAsync("/swarmnet/v1/traffic")).Json["WindowSeconds"], Is.EqualTo(2));
    }

    [Test]
    public async Task A_team_sees_no_name_of_another_namespace()
    {
        await _host.CreateNamespaceAsync("shop");
        var (secret, web, front) = (await CreateAsync("classified"), await CreateAsync("web", "shop"), await CreateAsync("front", "shop"));
        var user = await _host.CreateUserAsync("reader", "viewer:shop");
        Script((_, request, stream) => request is TrafficStreamRequest
            ? ScriptedNodes.SendAsync(stream, new NodeTraffic
            {
                Window = TimeSpan.FromSeconds(1),
                Requests = [Row(web, secret.Id.Value), Row(web, "unknown"), Row(web, front.Id.Value), Row(secret, web.Id.Value)],
            })
            : ScriptedNodes.SendAsync(stream, CaughtUp(
                Entry(1) with { Service = "classified" }, Entry(2) with { Namespace = "shop", Caller = "classified" },
                Entry(3) with { Namespace = "shop", Caller = "classified/x" }, Entry(4) with { Namespace = "shop", Caller = "shop/front" })));
        var (traffic, log) = (await user.GetAsync("/swarmnet/v1/traffic"), await user.GetAsync("/swarmnet/v1/access-log"));
        Assert.That(traffic.Body + log.Body, Does.Not.Contain("classified").And.Not.Contain(secret.Id.Value));
        Assert.That(string.Join(", ", traffic.Json["Services"]![1]!["Callers"]!.AsArray().Select(one => $"{one!["Name"]} {one["Rates"]!["Requests"]}")),
            Is.EqualTo("other 600, front 300"));
        Assert.That(string.Join(' ', log.Body.Trim().Split('\n').Select(line => (string?)JsonNode.Parse(line)!["Caller"]).Distinct()), Is.EqualTo("other front"));
        Assert.That((await user.GetAsync($"/swarmnet/v1/access-log?service={secret.Id}")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task Route_logs_merges_the_tail_by_time_and_names_a_missing_node()
    {
        await CreateAsync("web");
        Script((node, _, stream) => node.Value switch
        {
            "a" => ScriptedNodes.SendAsync(stream, CaughtUp(Entry(1), Entry(3), Entry(5))),
            "b" => ScriptedNodes.SendAsync(stream, CaughtUp(Entry(2), Entry(4) with { Path = "/\e[2J\u009b\u202e\n", Attempts = 2 })),
            _ => throw new NodeStreamException(DialBackOutcome.NodeDown),
        });
        var outcome = await RunAsync("route logs web --tail 3");
        Assert.That(outcome.Out, Is.EqualTo("""
            2100-01-01T12:00:03.000Z host-a 192.0.2.7 gateway -> web.1 200 1.5ms GET https://web.test/
            2100-01-01T12:00:04.000Z host-b 192.0.2.7 gateway -> web.1 200 1.5ms GET https://web.test/\u001b[2J\u009b\u202e\u000a attempts=2
            2100-01-01T12:00:05.000Z host-a 192.0.2.7 gateway -> web.1 200 1.5ms GET https://web.test/

            """));
        Assert.That(outcome.Error, Is.EqualTo("Warning: requests of node host-c may be missing: its node is not available\n"));
        foreach (var format in (string[])["json", "{{.Path}}"])
            Assert.That((await RunAsync($"route logs --format {format}")).Out, Does.Match("^([ -~]+\n){5}$"), format);
    }

    [Test]
    public async Task A_followed_log_continues_after_its_last_entry_when_a_node_returns()
    {
        var nodes = Script(async (node, request, stream) =>
        {
            if (node.Value == "a" && request is AccessLogStreamRequest { Since: null })
                await ScriptedNodes.SendAsync(stream, CaughtUp(Entry(1)));
            else
                await FrameStream.WriteFrameAsync(stream, node.Value == "a" ? CaughtUp(Entry(1), Entry(2)) : CaughtUp(), CancellationToken.None);
        }, _time);
        using var lines = new StreamReader(await _host.Client.GetStreamAsync("/swarmnet/v1/access-log?follow=1"));
        Assert.That(await NextAsync(), Does.Contain("12:00:01"));
        Assert.That(await NextAsync(), Does.Contain("requests of node host-a may be missing"));
        Assert.That(await NextAsync(), Does.Contain("12:00:02"));
        Assert.That(nodes.Opened, Has.Count.EqualTo(4));

        async Task<string?> NextAsync()
        {
            var line = lines.ReadLineAsync();
            await Eventually.True("a line", () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(300));
                return line.IsCompleted;
            });
            return await line;
        }
    }

    [Test]
    public async Task Until_applies_before_the_tail()
    {
        Script((node, request, stream) => ScriptedNodes.SendAsync(stream, CaughtUp(
            [.. Enumerable.Range(1, node.Value == "a" ? 5 : 0).Select(Entry).Where(entry => entry.Time <= ((AccessLogStreamRequest)request).Until)
                .TakeLast(((AccessLogStreamRequest)request).Tail ?? 5)])));
        var outcome = await RunAsync("route logs --until 2100-01-01T12:00:03Z --tail 2 --format {{.Time}}");
        Assert.That(outcome.Out, Does.Match("^.*12:00:02.*\n.*12:00:03.*\n$"));
    }

    [Test]
    public async Task The_summary_counts_all_requests_of_all_nodes_by_path()
    {
        Script((node, _, stream) => node.Value switch
        {
            "a" => ScriptedNodes.SendAsync(stream, CaughtUp(
                [.. Enumerable.Range(1, 200).Select(id => Entry(id) with { Path = $"/orders/{id}", DurationMs = id > 189 ? 900 : 2 })])),
            "b" => ScriptedNodes.SendAsync(stream, CaughtUp(
                Entry(1) with { Path = "/pay\e", Status = 502, Attempts = 3 }, Entry(2) with { Path = "/pay\e", Status = 404 })),
            _ => throw new NodeStreamException(DialBackOutcome.NodeDown),
        });
        var outcome = await RunAsync("route logs --summary");
        Assert.That(outcome.Out, Is.EqualTo("""
            SERVICE   REQUESTS   5XX       RETRIES   P95       PATH
            web       2          1         2         1.5ms     /pay\u001b
            web       200        0         0         900ms     /orders/:id

            """));
        Assert.That(outcome.Error, Does.Contain("requests of node host-c may be missing"));
        Assert.That((await RunAsync("route logs --summary --status 2xx --until 2100-01-01T12:00:10Z --format json")).Out, Is.EqualTo(
            """{"Service":"web","Path":"/orders/:id","Requests":10,"Errors":0,"Retries":0,"P95Ms":2}""" + "\n"));
    }

    [TestCase("route logs --follow --summary", "cannot be used together")]
    [TestCase("route logs --follow --until 1h", "cannot be used together")]
    [TestCase("route logs --status 6xx", "'6xx' is neither a code such as 404 nor a class such as 5xx")]
    [TestCase("route logs --tail 10001", "tail must be at most 10000, or all")]
    [TestCase("route logs plain", "has neither a --domain nor an --http-port")]
    [TestCase("service update -d --update-canary-traffic 10 web", "needs canary tasks: add --update-canary 1")]
    [TestCase("service update -d --update-canary 1 --update-canary-analysis 1m plain", "add --domain or --http-port")]
    [TestCase("service update -d --update-canary 1 --update-canary-analysis 1m --update-canary-traffic 0 web", "to at least 1")]
    [TestCase("service update -d --update-canary 1 --update-canary-min-requests 5 web", "has no effect without --update-canary-analysis")]
    [TestCase("service update -d --update-canary-tolerance NaN web", "a number from 0 to 50")]
    public async Task Bad_input_is_refused_with_its_remedy(string command, string error)
    {
        await CreateAsync("web");
        await _host.CreateServiceAsync("plain");
        var outcome = await RunAsync(command);
        Assert.That(outcome.Error, Does.Contain(error));
        Assert.That(outcome.ExitCode, Is.Not.Zero);
    }

    [Test]
    public async Task Metrics_have_series_only_on_a_node_with_a_proxy()
    {
        Assert.That((await _host.GetAsync("/metrics")).Body, Does.Not.Contain("swarmnet_http"));
        var web = await CreateAsync("web");
        _host.Node.Traffic = new TrafficTotals(
            [KeyValuePair.Create(new TrafficSeries("shop", "web", "gateway", true), Row(web, "gateway"))],
            [KeyValuePair.Create(new ProxyService { Id = web.Id, Name = "web" }, 1)], Connections: 7, Unrouted: 2);
        const string labels = "namespace=\"shop\",service=\"web\",caller=\"gateway\",via=\"gateway\",node=\"manager1\"";
        string[] expected =
        [
            $"swarmnet_http_requests_total{{{labels},status=\"5xx\"}} 10",
            $"swarmnet_http_retries_total{{{labels}}} 5",
            "# TYPE swarmnet_http_request_duration_seconds histogram",
            $"swarmnet_http_request_duration_seconds_bucket{{{labels},le=\"0.001\"}} 0",
            $"swarmnet_http_request_duration_seconds_bucket{{{labels},le=\"+Inf\"}} 100",
            """swarmnet_http_ejected_tasks{service="web",node="manager1"} 1""",
            """swarmnet_http_connections{node="manager1"} 7""",
        ];
        Assert.That((await _host.GetAsync("/metrics")).Body.Split('\n'), Is.SupersetOf(expected));
    }

    private static RequestCounters Row(Service service, string caller) =>
        new() { Service = service.Id, Caller = caller, Statuses = [0, 90, 0, 0, 10], Buckets = [0, 100], Retries = 5 };

    private static AccessLogEntry Entry(int second) => new()
    {
        Time = Noon.AddSeconds(second), Service = "web", Caller = "gateway", Client = "192.0.2.7", Method = "GET",
        Scheme = "https", Host = "web.test", Path = "/", Status = 200, DurationMs = 1.5, Task = "web.1", Attempts = 1,
    };

    private AccessLogBatch CaughtUp(params AccessLogEntry[] entries) => new()
    {
        Entries = [.. entries.Select(entry => entry with { ServiceId = _host.State.ServiceNamed("web")?.Id.Value ?? "" })],
        IsCaughtUp = true,
    };

    private ScriptedNodes Script(Func<NodeId, StreamRequest, NodeStream, Task> script, TimeProvider? time = null)
    {
        var nodes = new ScriptedNodes(script);
        _host.Context.Manager = _host.Context.Manager! with { Streams = nodes, Time = time ?? TimeProvider.System };
        return nodes;
    }

    private async Task<Service> CreateAsync(string name, string space = Namespaces.Default)
    {
        TestUsers.Expect(201, await _host.PostAsync($"/ns/{space}/services/create", $$"""
            {"Name":"{{name}}","Labels":{"swarmnet.domain":"{{name}}.test","swarmnet.domain.port":"80"},"TaskTemplate":{"ContainerSpec":{"Image":"app:1"} } }
            """));
        return _host.State.In(Namespaces.ToStored(space)).ServiceNamed(name)!;
    }

    private Task<CliOutcome> RunAsync(string command) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. command.Split(' ')]);
}
