using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>The daemon of the worker host2 was killed, has returned, and was killed again.</summary>
[Category("Long")]
internal sealed class LostHostPageTests
{
    private readonly DaemonGroup _daemons = [];
    private PageBrowser? _browser;
    private Uri _address = null!;
    private string _pinnedTask = "";
    private string _movedTask = "";

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _browser = await PageBrowser.StartAsync();
        _daemons.AddRange(await Task.WhenAll(StartDaemonAsync("host1"), StartDaemonAsync("host2")));
        var (manager, worker) = (_daemons[0], _daemons[1]);
        var address = await manager.InitAsync(
            spec: new() { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 2_000_000_000 } });
        var token = await RunAsync("join-token -q worker");
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await AwaitWorkerAsync("ready");
        await RunAsync("service create -q --name pinned --constraint node.hostname==host2 sleep 6000");
        await RunAsync("service create -d --name web --constraint node.hostname==host1 sleep 6000");
        _pinnedTask = await RunAsync("service ps -q --no-trunc pinned");

        await worker.Kill9Async();
        await Eventually.Get("a replacement", () => RunAsync("service ps -q pinned"), ids => ids.Contains('\n'));
        await worker.StartAgainAsync();
        await AwaitWorkerAsync("ready");
        await Eventually.Get("one task", () => RunAsync("service ps -q pinned"), ids => !ids.Contains('\n'));
        await RunAsync("node update --availability pause host1");
        await RunAsync("service create -q --name api --replicas 2 sleep 6000");
        await RunAsync("node update --availability active host1");
        _movedTask = (await RunAsync("service ps -q --no-trunc api")).Split('\n')[0];
        await worker.Kill9Async();
        await AwaitWorkerAsync("down");
        _address = new(await RunAsync("ui --no-open"));
    }

    [TearDown]
    public Task ClosePagesAsync() => _browser!.CloseAllAsync();

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        await _daemons.DisposeAsync();
    }

    [Test]
    public async Task The_tasks_of_a_dead_host_are_unknown_and_are_not_counted_as_running()
    {
        var page = await OpenAsync("");
        var host = page.GetByRole(AriaRole.Region, new() { Name = "host2" });
        await Expect(host.GetByRole(AriaRole.Link, new() { Name = "pinned.1: unknown" })).ToBeVisibleAsync();
        await Expect(host.Locator(".cell.running, .cell.stopping")).ToHaveCountAsync(0);
        await PageBrowser.CheckWidthsAsync(page, "dead-host");

        page = await OpenAsync("services/api");
        await Expect(page.GetByText("2/2")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "running", Exact = true })).ToHaveCountAsync(2);
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "unknown", Exact = true })).ToHaveCountAsync(2);
        await Expect(page.GetByText("Node host2 is down. Last reported state: running")).ToHaveCountAsync(2);
        await Expect((await OpenAsync("services/api/history")).GetByText("2 running")).ToBeVisibleAsync();
    }

    [Test]
    public async Task The_task_list_of_the_CLI_marks_a_replaced_task_of_a_dead_host() => await Eventually.Get(
        "the remark", () => RunAsync("service ps --no-trunc -f desired-state=shutdown api"),
        table => table.Contains("node host2 is down: this is the task's last known state"));

    [Test]
    public async Task The_page_of_a_dead_host_has_the_reason_and_the_time()
    {
        var reason = await RunAsync("node inspect --format {{.Status.Message}} host2");
        var page = await OpenAsync("nodes/host2");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Needs attention" })).ToContainTextAsync(reason);
        await Expect(page.Locator("header")).ToContainTextAsync(new Regex(@"down.*since \d\d:\d\d:\d\d"));
        await PageBrowser.CheckWidthsAsync(page, "dead-node");
    }

    [Test]
    public async Task The_log_of_a_task_on_a_dead_host_has_its_notice_once()
    {
        var page = await OpenAsync($"tasks/{_movedTask}");
        await Expect(page.GetByText("its node is not available")).ToHaveCountAsync(1);
        await Expect(page.GetByRole(AriaRole.List, new() { Name = "Log", Exact = true })).ToHaveCountAsync(0);
    }

    /// <remarks>The cancelled replacement of pinned has an event only if it was assigned first, so web gets one too.</remarks>
    [Test]
    public async Task The_events_of_a_task_and_of_its_replacement_have_their_own_task_IDs()
    {
        var rows = (await OpenAsync("events?kind=task&filter=pinned")).GetByRole(AriaRole.Row);
        await Expect(rows.Filter(new() { HasText = "task running" })).ToContainTextAsync(_pinnedTask[..12]);
        await Expect(rows.Filter(new() { HasText = "task shutdown" }).Filter(new() { HasText = _pinnedTask[..12] })).ToHaveCountAsync(0);

        var replaced = await RunAsync("service ps -q web");
        await RunAsync("service update -q --force --update-monitor 1ms web");
        rows = (await OpenAsync("events?kind=task&filter=web")).GetByRole(AriaRole.Row);
        await Expect(rows.Filter(new() { HasText = "task shutdown" })).ToContainTextAsync(new Regex($@"web\.1 {replaced[..12]}.*reason="));
        await Expect(rows.Filter(new() { HasText = "task running", HasNotText = replaced[..12] })).ToContainTextAsync(new Regex(@"web\.1 \w{12}"));
    }

    [Test]
    public async Task Events_say_what_changed_on_a_node() => await Expect(
        (await OpenAsync("events?kind=node")).GetByRole(AriaRole.Row).Filter(new() { HasText = "state.new=down" }).First)
        .ToContainTextAsync("message=");

    [TestCase("nodes", "state:down", "host2", "host1")]
    [TestCase("nodes", "service:web", "host1", "host2")]
    [TestCase("events", "node:host2 service:pinned state:running", "pinned.1", "api.1")]
    [TestCase("services", "node:host2", "pinned", "web")]
    [TestCase("services", "state:waiting", "pinned", "web")]
    [TestCase("tasks", "state:unknown service:api", "api.1", "web.1")]
    public async Task Lists_accept_the_documented_filters(string view, string filter, string shown, string hidden)
    {
        var main = (await OpenAsync($"{view}?filter={Uri.EscapeDataString(filter)}")).GetByRole(AriaRole.Main);
        await Expect(main.GetByRole(AriaRole.Table)).ToContainTextAsync(shown);
        await Expect(main.GetByRole(AriaRole.Table)).Not.ToContainTextAsync(hidden);
    }

    [Test]
    public async Task Without_a_quorum_the_dead_leader_is_named_and_nothing_looks_current()
    {
        await using DaemonGroup managers = [.. await Task.WhenAll(StartDaemonAsync("first"), StartDaemonAsync("second"))];
        await managers.FormAsync();
        var service = ServiceSpecs.Service("web", 2, "sleep", "6000");
        service["Labels"] = new JsonObject { ["com.docker.stack.namespace"] = "shop" };
        service["TaskTemplate"]!["Placement"] = new JsonObject { ["MaxReplicas"] = 1 }; // the second node may not be ready yet
        await managers[0].Api.CreateAsync(service);
        await managers[0].Api.WaitRunningAsync("web", 2);
        var name = GroupReadings.Leader(await managers[0].Api.ReadAsync("/nodes"));
        var (leader, survivor) = (managers.Single(one => one.Hostname == name), managers.Single(one => one.Hostname != name));
        var page = await _browser!.OpenAsync(survivor);
        var card = page.GetByRole(AriaRole.Region, new() { Name = name });
        await Expect(card.GetByText("leader")).ToBeVisibleAsync();

        await leader.Kill9Async();

        await ExpectLossAsync();
        await page.ReloadAsync();
        await ExpectLossAsync();
        await PageBrowser.CheckWidthsAsync(page, "no-quorum");
        await page.GetByRole(AriaRole.Link, new() { Name = "Stacks" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "shop" })).ToContainTextAsync("unknown");

        async Task ExpectLossAsync()
        {
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Needs attention" })).ToContainTextAsync($"unreachable: {name}");
            await Expect(page.GetByText("The managers have no quorum")).ToBeVisibleAsync();
            await Expect(card.GetByText("leader")).ToHaveCountAsync(0);
            await Expect(card.GetByRole(AriaRole.Link, new() { NameRegex = new Regex(@"^web\.\d: unknown") })).ToBeVisibleAsync();
            await Expect(card.GetByText("–")).ToHaveCountAsync(2); // the usage of CPU and memory
        }
    }

    private static Task<DaemonProcess> StartDaemonAsync(string name) => DaemonProcess.StartAsync(
        new DaemonSetup { Hostname = name, MoreArguments = ["--ui-addr", $"127.0.0.1:{ReservedPort.Next()}"] });

    private async Task<string> RunAsync(string line) => (await _daemons[0].SwarmnetAsync(line.Split(' '))).Succeeded();

    private async Task AwaitWorkerAsync(string state) => await Eventually.Get(
        $"host2 to be {state}", () => _daemons[0].Api.ReadAsync("/nodes"), nodes => nodes.AsArray().Any(
            node => (string?)node!["Description"]?["Hostname"] == "host2" && (string?)node["Status"]!["State"] == state));

    private Task<IPage> OpenAsync(string path) => _browser!.OpenAsync($"{_address.GetLeftPart(UriPartial.Path)}{path}{_address.Fragment}");
}
