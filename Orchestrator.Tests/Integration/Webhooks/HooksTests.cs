using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Webhooks;

/// <summary>Webhooks with three manager daemons on one host.</summary>
internal sealed class HooksTests
{
    private readonly DaemonGroup _managers = [];
    private HookReceiver _receiver = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _receiver = await HookReceiver.StartAsync();
        for (var host = 1; host <= 3; host++)
            _managers.Add(await DaemonProcess.StartAsync(new DaemonSetup
            {
                // A listener on a non-loopback address uses TLS.
                Hostname = $"m{host}", Listen = "0.0.0.0:0",
                MoreArguments = ["--hook-addr", host == 3 ? "0.0.0.0:0" : "127.0.0.1:0"],
            }));
        await _managers.FormAsync();
    }

    [TearDown]
    public async Task EndAsync()
    {
        await _managers.DisposeAsync();
        await _receiver.DisposeAsync();
    }

    [Test]
    public async Task Nothing_is_lost_while_the_receiver_is_down_and_the_leader_is_killed()
    {
        (await _managers[1].SwarmnetAsync(
            "hook", "create", "--url", _receiver.Url, "--event", "service.*", "--allow-local", "news")).Succeeded();
        await _managers[0].Api.CreateAsync(ServiceSpecs.Web("first", 0));
        await Eventually.True("the first event", () => !_receiver.Events.IsEmpty);

        _receiver.IsDown = true;
        await CreateAsync(_managers[0], "down", 5);
        var tries = _receiver.Tries;
        await Eventually.True("some tries in vain", () => _receiver.Tries > tries + 1);
        var leader = await LeaderAsync(_managers[0]);
        var other = _managers.First(manager => manager != leader);
        await leader.Kill9Async();
        await Eventually.Get("an accepted write", () => other.Api.PostAsync("/services/create", ServiceSpecs.Web("next", 0)),
            answer => answer.Status == 201);
        await CreateAsync(other, "later", 5);
        // An outage that ends between a retry and the next request looks like one rejected event, which is overtaken.
        _receiver.RecoversAt = _receiver.FirstMissed;
        await CreateAsync(other, "up", 5);

        await Eventually.True("the last event", () => _receiver.Events.Any(one => one.Text == "swarmnet.service.create up4"),
            TimeSpan.FromMinutes(4)); // the retry backoff grows with the length of the outage
        var json = (await other.SwarmnetAsync(
            "events", "--since", "1h", "--until", "0s", "--filter", "type=service", "--format", "json")).Succeeded();
        var happened = json.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => (string)JsonNode.Parse(line)!["place"]!);
        Assert.That(_receiver.Events.Select(one => one.Id).Distinct(), Is.EqualTo(happened), "each, in its order");
        await Eventually.Get("the recorded delivery", () => other.SwarmnetAsync("hook", "deliveries", "news"),
            seen => seen.Output.Contains("up4") && seen.Output.Contains("delivered"));
    }

    [Test, Category("Long")]
    public async Task The_loss_of_quorum_is_reported_once_and_resolves_with_its_fix()
    {
        (await _managers[0].SwarmnetAsync(
            "webhook", "create", "--url", _receiver.Url, "--event", "problem.*", "--allow-local", "chat")).Succeeded();
        await _managers[1].Kill9Async();
        await _managers[2].Kill9Async();
        await Eventually.True("the alarm", () => !_receiver.Events.IsEmpty, TimeSpan.FromMinutes(2));
        Assert.That(_receiver.Events.Single().Body, Does.Contain("start the other managers"));

        await _managers[1].StartAgainAsync();
        await _managers[2].StartAgainAsync();
        await Eventually.True("the end of the alarm", () => _receiver.Events.Count > 1);
        Assert.That(_receiver.Events.Select(one => (string)one.Json["type"]!),
            Is.EqualTo(["swarmnet.problem.open", "swarmnet.problem.resolve"]));
    }

    [Test]
    public async Task Any_manager_accepts_calls_to_a_deploy_webhook()
    {
        await _managers[0].Api.CreateAsync(ServiceSpecs.Web("web", 0));
        var path = new Uri((await _managers[0].SwarmnetAsync("service", "hook", "web")).Succeeded()).AbsolutePath;
        using var caller = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null },
        });
        var schemes = new List<string>();
        foreach (var manager in _managers)
        {
            var made = (await manager.Api.PostAsync("/service-hooks/create?service=web", null)).Succeeded();
            var endpoint = new UriBuilder((string)made["Address"]!) { Host = "127.0.0.1" }.Uri;
            schemes.Add(endpoint.Scheme);
            using var known = await caller.PostAsync(new Uri(endpoint, path), null);
            Assert.That(((int)known.StatusCode, await known.Content.ReadAsStringAsync()),
                Is.EqualTo((409, "{\"message\":\"service web runs 'swarmnet', which is not a registry image\",\"code\":\"conflict\"}\n")));
            using var unknown = await caller.PostAsync(new Uri(endpoint, $"{path}x"), null);
            Assert.That((int)unknown.StatusCode, Is.EqualTo(404));
            Assert.That(manager.ReadLog(), Does.Not.Contain(path));
        }
        Assert.That(schemes, Is.EqualTo(new[] { "http", "http", "https" }));
    }

    private static async Task CreateAsync(DaemonProcess manager, string name, int count)
    {
        for (var i = 0; i < count; i++)
            await manager.Api.CreateAsync(ServiceSpecs.Web($"{name}{i}", 0));
    }

    private async Task<DaemonProcess> LeaderAsync(DaemonProcess observer)
    {
        var nodes = await Eventually.Get("a leader", () => observer.Api.ReadAsync("/nodes"), all => GroupReadings.Leader(all) is not null);
        return _managers[int.Parse(GroupReadings.Leader(nodes)![1..], null) - 1];
    }
}
