using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Events;

public sealed class EventEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task Service_create_update_and_remove_emit_events()
    {
        using var events = await FollowAsync("");
        var service = await host.CreateServiceAsync("web");
        Assert.That(await NextAsync(events), Is.EqualTo($$"""service create {{service.Id}} {"name":"web"}"""));
        await host.ApplyAsync(Change.Update(service with
        {
            Spec = service.Spec with { Mode = new ServiceMode { Replicas = 2 } },
            UpdateStatus = new UpdateStatus { State = UpdateState.Updating },
        }));
        Assert.That(await NextAsync(events), Is.EqualTo($$"""
            service update {{service.Id}} {"name":"web","replicas.new":"2","replicas.old":"1","updatestate.new":"updating"}
            """));
        await host.SendAsync("DELETE", "/services/web");
        Assert.That(await NextAsync(events), Is.EqualTo($$"""service remove {{service.Id}} {"name":"web"}"""));
    }

    [Test]
    public async Task Network_create_and_remove_emit_events()
    {
        using var events = await FollowAsync("""{"network":{"my":true}}""");
        var id = (string)(await host.PostAsync("/networks/create", """{"Name":"my_net","Driver":"overlay"}""")).Json["Id"]!;
        Assert.That(await NextAsync(events), Is.EqualTo($$"""network create {{id}} {"name":"my_net"}"""));
        await host.SendAsync("DELETE", "/networks/my_net");
        Assert.That(await NextAsync(events), Is.EqualTo($$"""network remove {{id}} {"name":"my_net"}"""));
    }

    [TestCase("secret")]
    [TestCase("config")]
    public async Task Secret_and_config_events_omit_the_data(string kind)
    {
        using var events = await FollowAsync($$$"""{"type":{"{{{kind}}}":true}}""");
        var id = (string)(await host.PostAsync($"/{kind}s/create", """{"Name":"db","Labels":{"a":"b"},"Data":"aGVsbG8="}""")).Json["ID"]!;
        Assert.That(await NextAsync(events), Is.EqualTo($$"""{{kind}} create {{id}} {"name":"db"}"""));
        await host.SendAsync("DELETE", $"/{kind}s/db");
        Assert.That(await NextAsync(events), Is.EqualTo($$"""{{kind}} remove {{id}} {"name":"db"}"""));
    }

    [Test]
    public async Task Only_events_that_match_the_filters_are_sent()
    {
        using var events = await FollowAsync("""{"type":{"node":true},"event":{"update":true}}""");
        await host.CreateServiceAsync("web");
        var node = host.State.Node(FakeNode.Id)!;
        await host.ApplyAsync(Change.Update(node with { Spec = node.Spec with { Availability = Availability.Drain } }));
        Assert.That(await NextAsync(events), Is.EqualTo("node update manager1id "
            + """{"availability.new":"drain","availability.old":"active","name":"manager1"}"""));
    }

    [Test]
    public async Task A_time_in_the_past_ends_the_stream_at_once()
    {
        var answer = await host.GetAsync("/v1.50/events?until=2");
        Assert.That(answer.Status, Is.EqualTo(200));
        Assert.That(answer.Body, Is.Empty);
    }

    [Test]
    public async Task Since_replays_past_events_and_reports_the_retention_limit()
    {
        await host.CreateServiceAsync("web");
        using (var all = await FollowAsync("""{"type":{"service":true}}""", "&since=1.5"))
            Assert.That(await NextAsync(all), Does.StartWith("service create "));

        // Simulates a snapshot from an older version, which has no events.
        var older = RecordSerializer.Serialize(SerializedState.Of(host.State) with { Events = null });
        host.Store.ReadSnapshot(host.State.Index, older)();
        using var events = await FollowAsync("", "&since=1.5");
        Assert.That(await NextAsync(events), Does.Match(
            @"^daemon history swarmnet \{""message"":""events until \d{4}-\d\d-\d\dT[0-9:]{8}Z are no longer retained""\}$"));
        await host.CreateServiceAsync("db");
        Assert.That(await NextAsync(events), Does.EndWith("""{"name":"db"}"""), "it goes on with what comes");
    }

    [Test]
    public async Task A_reconnecting_client_resumes_after_its_last_event()
    {
        using var live = await FollowAsync("");
        await host.CreateServiceAsync("web");
        var last = await ReadAsync(live);
        await host.CreateServiceAsync("db");
        await NextAsync(live);
        using var events = await FollowAsync("", $"&since={(long)last["time"]!}.{(long)last["timeNano"]! % 1_000_000_000 + 100:D9}");
        Assert.That(await NextAsync(events), Does.EndWith("""{"name":"db"}"""));
    }

    [Test]
    public async Task A_cursor_replays_later_events_and_task_events_are_opt_in()
    {
        using var live = await FollowAsync("", "&tasks=1");
        var web = await host.CreateServiceAsync("web");
        var place = (string)(await ReadAsync(live))["place"]!;
        var task = await host.AddTaskAsync(web, 1, TaskState.Failed);
        await host.CreateServiceAsync("db");
        var failed = $$"""task failed {{task.Id}} {"name":"web.1",""";
        Assert.That(await NextAsync(live), Does.StartWith(failed));
        using var again = await FollowAsync("", $"&tasks=1&after={place}");
        Assert.That(await NextAsync(again), Does.StartWith(failed));
        Assert.That(await NextAsync(again), Does.EndWith("""{"name":"db"}"""));
        using var ofService = await FollowAsync("""{"service":{"web":true},"type":{"task":true}}""", $"&after={place}");
        Assert.That(await NextAsync(ofService), Does.StartWith(failed));
        using var docker = await FollowAsync("", $"&after={place}");
        Assert.That(await NextAsync(docker), Does.EndWith("""{"name":"db"}"""), "docker has no events of tasks");
    }

    [Test]
    public async Task The_event_stream_is_aborted_when_the_node_stops_being_a_manager()
    {
        using var events = await FollowAsync("");
        host.Context.Manager = host.Context.Manager! with { Time = TimeProvider.System };
        await host.CreateServiceAsync("web");
        Assert.That(await NextAsync(events), Does.StartWith("service create "), "it is the same manager");
        host.Context.Manager = null;
        Assert.That(() => ReadAsync(events), Throws.InstanceOf<IOException>());
    }

    [TestCase("after=5", "'5' is not a valid event cursor")]
    public async Task An_invalid_cursor_is_rejected(string argument, string why)
    {
        var answer = await host.GetAsync($"/events?{argument}");
        Assert.That((answer.Status, answer.Message), Is.EqualTo((400, $"after: {why}: expected a value such as 48123-0")));
    }

    [TestCase("since=yesterday")]
    [TestCase("until=-1")]
    public async Task An_invalid_timestamp_is_rejected(string argument)
    {
        var answer = await host.GetAsync($"/events?{argument}");
        Assert.That(answer.Status, Is.EqualTo(400));
        Assert.That(answer.Message, Does.Contain("is not a Unix timestamp in seconds"));
    }

    private async Task<StreamReader> FollowAsync(string filters, string more = "")
    {
        var response = await host.Client.GetAsync(
            $"/v1.50/events?filters={Uri.EscapeDataString(filters)}{more}", HttpCompletionOption.ResponseHeadersRead);
        return new StreamReader(await response.Content.ReadAsStreamAsync());
    }

    private static async Task<string> NextAsync(StreamReader events)
    {
        var one = await ReadAsync(events);
        Assert.That((string)one["scope"]!, Is.EqualTo("swarm"));
        return $"{one["Type"]} {one["Action"]} {one["Actor"]!["ID"]} {one["Actor"]!["Attributes"]!.ToJsonString()}";
    }

    private static async Task<JsonNode> ReadAsync(StreamReader events)
    {
        using var timeout = new CancellationTokenSource(ApiHost.Patience);
        return JsonNode.Parse((await events.ReadLineAsync(timeout.Token))!)!;
    }
}
