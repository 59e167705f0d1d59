using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;
using Orchestrator.Control.Usage.Recommending;
using Orchestrator.NodeAgent.Traffic;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Usage.History;

/// <summary>The routes and the commands over a real store. The only node has 2 cores and 4 GiB.</summary>
internal sealed class UsageHistoryApiTests
{
    private const long M = 1 << 20;

    private ApiHost _host = null!;
    private HistoryRig _rig = null!;
    private long _now;

    [SetUp]
    public async Task StartAsync()
    {
        var time = new FakeTimeProvider();
        (_host, _rig, _now) = (await ApiHost.StartManagerAsync(), new HistoryRig(time), time.GetUtcNow().ToUnixTimeSeconds());
        _host.Context.Manager = _host.Context.Manager! with { History = _rig.Store, Time = time };
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _rig.Dispose();
    }

    [Test]
    public async Task A_service_has_values_gaps_and_marks()
    {
        var key = HistoryRow.KeyOf((await _host.CreateServiceAsync("web")).Id);
        _rig.Store.Append(HistoryTier.Finest, _now - 20,
        [
            HistoryRig.Row(key, (UsageMetric.Cpu, 0.1), (UsageMetric.Tasks, 3)),
            HistoryRow.Of(key, ChartAnnotation.Scaling(_now - 15, 0, 3).MergeWith(ChartAnnotation.Deployment(_now - 12, 7))),
        ]);

        var json = (await _host.GetAsync("/swarmnet/v1/services/web/usage?period=60")).Json;
        var table = await RunAsync("service", "usage", "--period", "1m", "web");

        Assert.That(json["CPU"]!.ToJsonString(), Is.EqualTo("[null,null,null,null,0.1,null]"));
        Assert.That(((int)json["Marks"]![0]!["FromReplicas"]!, (int)json["Marks"]![0]!["Revision"]!), Is.EqualTo((0, 7)));
        Assert.That(table.Out, Does.Match(@"CPU \(cores\) +0.1 +0.1 +0.1 +····█·").And.Contain("deployed revision 7, scaled from 0 to 3"));
        Assert.That((await RunAsync("node", "usage", "manager1")).Out, Is.EqualTo("No usage was recorded in this period.\n"));
    }

    [Test]
    public async Task Errors_and_latency_reach_the_history_from_the_counters_of_proxies()
    {
        var web = await _host.CreateServiceAsync("web");
        await _host.ApplyAsync(Change.Update(web with { Spec = web.Spec with { Labels = StringMap.Empty.Add("swarmnet.domain", "web.test") } }));
        var (state, start) = (_host.State, DateTimeOffset.FromUnixTimeSeconds(_now - 60));
        var (arrivals, aggregator, recorder) = (new RequestArrivals(), new UsageAggregator(state), new UsageRecorder(start));
        var none = new RequestCounters { Service = web.Id, Caller = "" };
        // Two proxies count the same. Bucket 2 is from 2.5 to 5 ms, and bucket 9 from 0.5 to 1 s.
        var fast = none with { Statuses = [0, 1000], Buckets = [0, 0, 1000] };
        var slow = fast.Plus(none with { Statuses = [0, 0, 0, 0, 10], Buckets = [0, 0, 0, 0, 0, 0, 0, 0, 0, 10] });
        RequestCounters?[] readings = [none, fast, slow, slow, null];
        for (var step = 0; step < readings.Length; step++)
        {
            var (at, elapsed) = (start.AddSeconds(10 * step), TimeSpan.FromSeconds(10 * step));
            var load = new ProxyLoad { Services = [new() { Service = web.Id, Admitted = readings[step]?.Total() ?? 2000, Responses = readings[step] }] };
            var requests = arrivals.Add([new() { Instance = "a", Load = load }, new() { Instance = "b", Load = load }], elapsed);
            var report = new UsageReport { Requests = requests ?? [], LacksRequests = requests is null };
            aggregator.Add(new(FakeNode.Id, UsageValidation.Check(report, FakeNode.Id, state), at, elapsed));
            recorder.Sample(state, aggregator.Snapshot(state, at, elapsed), at);
            _rig.Store.Append(HistoryTier.Finest, at.ToUnixTimeSeconds(), recorder.TakeFrame(at.AddSeconds(10))!.Value.Rows.ToArray());
        }

        var json = (await _host.GetAsync("/swarmnet/v1/services/web/usage?period=60")).Json;
        var merged = (await _host.GetAsync("/swarmnet/v1/services/web/usage?period=60&step=60")).Json;

        Assert.That($"{json["Errors"]!.ToJsonString()} {json["P95Ms"]!.ToJsonString()}", Is.EqualTo("[null,0,2,0,null,null] [null,4.875,975,null,null,null]"));
        Assert.That((double)merged["P95Ms"]![0]!, Is.EqualTo(4.9).Within(0.01), "the percentile of all requests, not a mean of percentiles");
        Assert.That((await RunAsync("service", "usage", "--period", "1m", "web")).Out,
            Does.Match(@"Errors \(5xx\) +0/s +0.667/s +2/s").And.Match("Latency, P95 +975ms"));
    }

    [TestCase("", 10, 360)]
    [TestCase("period=21600", 60, 360)]
    [TestCase("period=1209600", 1800, 672)]
    [TestCase("period=86400&step=3600", 3600, 24)]
    public async Task The_step_follows_the_period(string query, int step, int values)
    {
        var json = (await _host.GetAsync($"/swarmnet/v1/nodes/manager1/usage?{query}")).Json;

        Assert.That(((int)json["StepSeconds"]!, json["CPU"]!.AsArray().Count), Is.EqualTo((step, values)));
    }

    [TestCase("period=59")]
    [TestCase("period=1209601")]
    [TestCase("period=1h")]
    [TestCase("step=0")]
    [TestCase("period=7200&step=10")]
    [TestCase("step=18446744073709551610")]
    public async Task An_invalid_range_is_rejected(string query) =>
        Assert.That((await _host.GetAsync($"/swarmnet/v1/nodes/manager1/usage?{query}")).Status, Is.EqualTo(400));

    [TestCase("usage")]
    [TestCase("recommendation")]
    public async Task A_service_of_another_namespace_is_not_found(string route)
    {
        var web = await _host.CreateServiceAsync("web");
        await _host.ApplyAsync(Change.Create(new ClusterNamespace { Name = "blue" }));

        var answer = await _host.GetAsync($"/ns/blue/swarmnet/v1/services/{web.Id}/{route}");

        Assert.That((answer.Status, answer.Message.Contains(web.Id.Value, StringComparison.Ordinal)), Is.EqualTo((404, true)));
    }

    [Test]
    public async Task A_proposal_is_shown_and_applied_as_one_update()
    {
        await AddAsync(replicas: 2, hours: 24, memory: 200 * M);

        var shown = await RunAsync("service", "recommend");
        var json = JsonNode.Parse((await RunAsync("service", "recommend", "--format", "json", "web")).Out)!;
        var applied = await RunAsync("service", "recommend", "--apply", "-d", "web");
        var again = await RunAsync("service", "recommend", "--apply", "-d", "web");

        Assert.That(shown.Out, Does.Match("web +24h +cpu +0.25 +0.5 +none -> 0.29 +none\nweb +24h +memory +200MiB +200MiB +none -> 230MiB +none -> 300MiB"));
        Assert.That((long)json[0]!["Proposed"]!["Limits"]!["MemoryBytes"]!, Is.EqualTo(300 * M));
        Assert.That(applied.Out + again.Out, Does.Contain("web updated").And.Contain("web is unchanged"), applied.Error);
        var web = _host.State.ServiceNamed("web")!;
        Assert.That((web.Revision, TaskSizing.Of(web.Spec.Template)), Is.EqualTo((2UL, new TaskSizing(new(290_000_000, 0), new(230 * M, 300 * M)))));
    }

    [TestCase(1, 0, 100, "too little data")]
    [TestCase(1, 2, 100, "less than a day")]
    [TestCase(1, 24, 4000, "no node has room")]
    [TestCase(3, 24, 1500, "room for only 2 of 3 tasks")]
    public async Task An_unsafe_proposal_is_not_applied(int replicas, int hours, int mebibytes, string reason)
    {
        await AddAsync(replicas, hours, mebibytes * M);

        var refused = await RunAsync("service", "recommend", "--apply", "-d", "web");

        Assert.That((refused.ExitCode, _host.State.ServiceNamed("web")!.Revision), Is.EqualTo((ExitCode.Failed, 1UL)));
        Assert.That(refused.Error, Does.Contain(reason));
        Assert.That((await RunAsync("service", "recommend", "--apply", "--force", "-d", "web")).ExitCode, Is.EqualTo(hours == 2 ? ExitCode.Ok : ExitCode.Failed));
    }

    [Test]
    public async Task A_proposal_for_a_task_with_a_sidecar_is_not_applied()
    {
        var web = await AddAsync(replicas: 1, hours: 24, memory: 100 * M);
        var pod = new PodSpec { Containers = [new() { Name = "log", Kind = PodContainerKind.Sidecar, Container = new() { Image = "log:1" } }] };
        await _host.ApplyAsync(Change.Update(web with { Spec = web.Spec with { Template = web.Spec.Template with { Pod = pod } } }));

        Assert.That((await RunAsync("service", "recommend", "--apply", "-d", "web")).Error, Does.Contain("sidecars"));
    }

    [TestCase("--apply")]
    [TestCase("--force web")]
    [TestCase("--period 15d")]
    [TestCase("--period soon")]
    [TestCase("--apply --format json web")]
    public async Task Invalid_flags_are_a_usage_error(string flags) =>
        Assert.That((await RunAsync(["service", "recommend", .. flags.Split(' ')])).ExitCode, Is.EqualTo(ExitCode.Usage));

    private async Task<Service> AddAsync(int replicas, int hours, long memory)
    {
        var web = await _host.CreateServiceAsync("web", replicas);
        await _host.ApplyAsync(Change.Update(web with { Meta = web.Meta with { CreatedAt = web.Meta.CreatedAt.AddDays(-30) } }));
        for (var step = 1; step <= hours * 12; step++)
            _rig.Store.Append(HistoryTier.Coarsest, _now - (step * 300),
            [
                HistoryRig.Row(HistoryRow.KeyOf(web.Id), (UsageMetric.BusiestTaskCpu, 0.25), (UsageMetric.PeakTaskCpu, 0.5), (UsageMetric.PeakTaskMemory, memory)),
            ]);
        return _host.State.Service(web.Id)!;
    }

    private Task<CliOutcome> RunAsync(params string[] args) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. args]);
}
