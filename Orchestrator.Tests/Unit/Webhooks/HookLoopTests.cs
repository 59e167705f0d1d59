using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Webhooks;

/// <summary>A leader delivers event webhooks to a receiver on a loopback port.</summary>
public sealed class HookLoopTests
{
    private readonly FakeTimeProvider clock = new();
    private ApiHost host = null!;
    private HookReceiver receiver = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        receiver = await HookReceiver.StartAsync();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await receiver.DisposeAsync();
        await host.DisposeAsync();
    }

    [Test]
    public async Task Only_matching_events_are_delivered_as_signed_CloudEvents()
    {
        var secret = await CreateAsync(receiver.Url, """ "AllowLocal":true,"Filters":["service=web"] """);
        await using var leader = Lead();
        await host.CreateServiceAsync("db");
        var web = await host.CreateServiceAsync("web");
        await ReceivedAsync(1);
        var got = receiver.Events.Single();
        var place = host.State.Events.FirstAfter(Core.Model.EventCursor.After(web.Meta.Version - 1))!.Cursor.ToString();
        Assert.That(got.Text, Is.EqualTo("swarmnet.service.create web"));
        Assert.That((got.Id, (string)got.Json["specversion"]!, (string)got.Json["source"]!),
            Is.EqualTo((place, "1.0", "/swarmnet/cluster1")));
        Assert.That((string)got.Json["data"]!["Actor"]!["ID"]!, Is.EqualTo(web.Key));
        Assert.That((string)got.Json["data"]!["place"]!, Is.EqualTo(place));
        Assert.That(got.Headers.ContentType.ToString(), Is.EqualTo("application/cloudevents+json"));
        Assert.That(got.Headers["webhook-id"].ToString(), Is.EqualTo(place));
        Assert.That(got.Headers["webhook-signature"].ToString(), Is.EqualTo(SigningSecret.Sign(
            secret, place, DateTimeOffset.FromUnixTimeSeconds(long.Parse(got.Headers["webhook-timestamp"].ToString(), null)),
            System.Text.Encoding.UTF8.GetBytes(got.Body))));
    }

    [Test]
    public async Task A_new_leader_resumes_delivery_from_the_stored_cursor()
    {
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        await using (Lead())
        {
            await host.CreateServiceAsync("a");
            await ReceivedAsync(1);
            await Eventually.True("the written place", () => host.State.EventWebhooks.Values.Single().Progress.History.Length == 1);
        }
        await host.CreateServiceAsync("b");
        await host.CreateServiceAsync("c");
        await using var next = Lead();
        await ReceivedAsync(3);
        Assert.That(receiver.Events.Select(one => (string)one.Json["subject"]!), Is.EqualTo(new[] { "a", "b", "c" }));
    }

    [Test]
    public async Task Failed_deliveries_are_shown_and_retried_and_successful_ones_can_be_redelivered()
    {
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        receiver.IsDown = true;
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        await host.CreateServiceAsync("b");
        var waiting = await DeliveriesAsync("one that waits", "waiting");
        Assert.That((string)waiting["Error"]!, Is.Not.Empty);
        Assert.That((string)(await host.GetAsync("/hooks/alarm")).Json["Problem"]!, Does.StartWith((string)waiting["Error"]!));
        receiver.IsDown = false;
        clock.Advance(TimeSpan.FromSeconds(1));
        await ReceivedAsync(2);
        var delivered = await DeliveriesAsync("all delivered", "delivered");
        Assert.That((await host.PostAsync($"/hooks/alarm/redeliver?place={delivered["Place"]}", "")).Status, Is.EqualTo(200));
        await ReceivedAsync(3);
        // Until the progress is stored, any change to the webhook would deliver the event once more.
        await Eventually.True("the written place", () => host.State.EventWebhooks.Values.Single().Progress.Redeliveries.IsEmpty);
        Assert.That((await host.PostAsync($"/hooks/alarm/redeliver?from={receiver.Events.First().Id}", "")).Status, Is.EqualTo(200));
        await ReceivedAsync(5);
        Assert.That(receiver.Events.Select(one => (string)one.Json["subject"]!), Is.EqualTo(new[] { "a", "b", "b", "a", "b" }));
    }

    [Test]
    public async Task A_hostname_that_resolves_to_loopback_requires_allow_local()
    {
        await CreateAsync(receiver.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal), "");
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        var waiting = await DeliveriesAsync("one that waits", "waiting");
        Assert.That((string)waiting["Error"]!, Does.Contain("is a loopback address: only a webhook created with --allow-local may connect to it"));
        Assert.That(receiver.Tries, Is.Zero);
    }

    [Test]
    public async Task Redirects_are_not_followed()
    {
        receiver.Answer = _ => 307;
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        var waiting = await DeliveriesAsync("one that waits", "waiting");
        Assert.That(((int)waiting["Status"]!, (string)waiting["Error"]!),
            Is.EqualTo((307, "the receiver responded with a redirect, and redirects are not followed")));
        Assert.That(receiver.Tries, Is.EqualTo(1));
    }

    [Test]
    public async Task A_429_response_delays_the_retry_as_requested()
    {
        receiver.Answer = _ => 429;
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        var waiting = await DeliveriesAsync("one that waits", "waiting");
        Assert.That((DateTimeOffset)waiting["NextTry"]! - (DateTimeOffset)waiting["LastTry"]!, Is.EqualTo(TimeSpan.FromMinutes(1)));
    }

    [Test]
    public async Task A_connection_closed_by_the_receiver_is_retried_immediately()
    {
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        receiver.BreakOnce();
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        await ReceivedAsync(1);
        Assert.That(receiver.Tries, Is.EqualTo(2));
        Assert.That((int)(await DeliveriesAsync("one delivered", "delivered"))["Tries"]!, Is.EqualTo(1));
    }

    [Test]
    public async Task Many_events_cost_few_entries_of_the_log()
    {
        await CreateAsync(receiver.Url, """ "AllowLocal":true """);
        for (var i = 0; i < 60; i++)
            await host.CreateServiceAsync($"s{i}");
        var before = host.State.Index;
        await using var leader = Lead();
        await ReceivedAsync(60);
        await DeliveriesAsync("all written", "delivered");
        Assert.That(host.State.Index - before, Is.LessThan(20));
    }

    [Test]
    public async Task Slack_gets_an_unsigned_message_after_its_rate_limit_has_passed()
    {
        (receiver.Answer, receiver.ErrorBody) = (_ => 429, "rate_limited");
        Assert.That(await CreateAsync(receiver.Url, """ "AllowLocal":true,"Payload":"slack" """), Is.Null);
        await using var leader = Lead();
        await host.CreateServiceAsync("a");
        var waiting = await DeliveriesAsync("one that waits", "waiting");
        Assert.That((string)waiting["Error"]!, Is.EqualTo("the receiver rejected the request: rate_limited"));
        Assert.That((DateTimeOffset)waiting["NextTry"]! - (DateTimeOffset)waiting["LastTry"]!, Is.EqualTo(TimeSpan.FromMinutes(1)));
        receiver.Answer = _ => 200;
        clock.Advance(TimeSpan.FromMinutes(1));
        await host.CreateServiceAsync("b");
        await ReceivedAsync(2);
        var first = receiver.Events.First();
        Assert.That((string)first.Json["text"]!, Does.StartWith("service create: a\ntime: "));
        Assert.That((first.Headers.ContentType.ToString(), first.Headers.ContainsKey("webhook-signature")), Is.EqualTo(("application/json", false)));
    }

    [Test]
    public async Task A_plugin_gets_the_events_that_it_missed_in_order()
    {
        var plugins = new SinkRecorder { IsDown = true };
        await host.ApplyAsync(Change.Create(SinkRecorder.Record with { Meta = ApiHost.Now() }));
        Assert.That(EventSinkWarning.Of(SinkRecorder.Record, host.State), Has.One.Contains("--url plugin://sink"));
        await CreateAsync("plugin://sink", "");
        Assert.That(EventSinkWarning.Of(SinkRecorder.Record, host.State), Is.Empty);
        await using var leader = new LeadingLoop(host, clock, plugins);
        await host.CreateServiceAsync("a");
        await host.CreateServiceAsync("b");
        Assert.That((string)(await DeliveriesAsync("one that waits", "waiting"))["Error"]!, Does.StartWith("plugin sink is unavailable"));
        plugins.IsDown = false;
        clock.Advance(TimeSpan.FromSeconds(1));
        await host.CreateServiceAsync("c");
        await Eventually.True("three events", () => plugins.Bodies.Count == 3);
        Assert.That(string.Concat(plugins.Bodies.Select(body => (string)body["subject"]!)), Is.EqualTo("abc"));
    }

    private LeadingLoop Lead() => new(host, clock, NoPlugins.Instance);

    private async Task<string> CreateAsync(string url, string more)
    {
        var answer = await host.PostAsync("/hooks/create", $$"""
            {"Name":"alarm","Url":"{{url}}","Events":["service.create"]{{(more.Length > 0 ? "," + more : "")}}}
            """);
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return (string)answer.Json["Secret"]!;
    }

    private Task ReceivedAsync(int count) => Eventually.True($"{count} events", () => receiver.Events.Count >= count);

    /// <summary>Waits until the newest delivery has this state, and returns it.</summary>
    private async Task<System.Text.Json.Nodes.JsonNode> DeliveriesAsync(string missing, string state) => (await Eventually.Get(
        missing, async () => (await host.GetAsync("/hooks/alarm/deliveries")).Json.AsArray(),
        all => all.Count > 0 && (string?)all[0]!["State"] == state))[0]!;

    private sealed class LeadingLoop : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly WebhookSender _sender;
        private readonly Task _loop;

        public LeadingLoop(ApiHost host, TimeProvider clock, IPlugins plugins)
        {
            _sender = new WebhookSender(() => [], clock);
            var context = new WebhookContext(host.Store, host.Proposer, _sender, clock) { Randomness = new Randomness(() => 0), Plugins = plugins };
            _loop = new HookLoop(context, NullLogger.Instance).RunAsync(_end.Token);
        }

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            Assert.That(async () => await _loop, Throws.InstanceOf<OperationCanceledException>());
            _sender.Dispose();
            _end.Dispose();
        }
    }
}
