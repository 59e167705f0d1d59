using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Webhooks;

/// <summary>Three real managers and a real nats-server.</summary>
[Category("Long")]
internal sealed class NatsWebhookTests
{
    private const string Token = "token-of-the-queue";
    private const string Settings = $"authorization {{ token: \"{Token}\" }}";

    [Test]
    public Task A_server_that_is_down_while_the_leader_is_killed_gets_every_event_in_order() => RunAsync(restartsAll: false);

    [Test]
    public Task The_cursor_and_the_backlog_survive_a_restart_of_all_managers_from_snapshots() => RunAsync(restartsAll: true);

    private static async Task RunAsync(bool restartsAll)
    {
        NatsServer.Require();
        await using var nats = new NatsServer { Client = new() { AuthOpts = new() { Token = Token } } };
        await nats.StartAsync(Settings);
        await nats.CreateStreamAsync(""","duplicate_window":3600000000000""");
        await using DaemonGroup managers = [];
        for (var host = 1; host <= 3; host++)
            managers.Add(await DaemonProcess.StartAsync(
                new DaemonSetup { Hostname = $"m{host}", MoreArguments = restartsAll ? ["--raft-snapshot-entries", "100"] : [] }));
        await managers.FormAsync();
        (await managers[1].SwarmnetAsync(
            "webhook", "create", "--url", nats.Url, "--nats-token-file", nats.Write("token", Token + "\n"), "--allow-local",
            "--event", "service.*", "queue")).Succeeded();
        await CreateAsync(managers[0], "first");
        await Eventually.Get("the first events", nats.ReadAsync, events => events.Count == 4);

        await nats.KillAsync();
        await CreateAsync(managers[0], "down");
        await Eventually.Get("a stored failure", () => managers[0].Api.ReadAsync("/hooks/queue"), hook => hook["Problem"] is not null);
        var nodes = await Eventually.Get("a leader", () => managers[0].Api.ReadAsync("/nodes"), all => GroupReadings.Leader(all) is not null);
        var leader = managers.Single(manager => manager.Hostname == GroupReadings.Leader(nodes));
        var other = managers.First(manager => manager != leader);
        await leader.Kill9Async();
        await CreateAsync(other, "later");
        if (restartsAll)
        {
            for (var i = 0; i < 120; i++)
                (await other.Api.PostAsync("/configs/create", new JsonObject { ["Name"] = $"filler{i}", ["Data"] = "eA==" })).Succeeded();
            var survivors = managers.Where(manager => manager != leader).ToArray();
            await Eventually.True("the snapshots", () => survivors.All(manager => manager.StateFiles().Any(IsSnapshot)));
            foreach (var manager in survivors)
                await manager.Kill9Async();
            await Task.WhenAll(managers.Select(manager => manager.StartAgainAsync()));
            await Eventually.True("a start from a snapshot", () => survivors.All(
                manager => manager.ReadLog().Split("snapshot at index ") is [_, _, [not '0', ..]]));
            await CreateAsync(other, "restarted");
        }
        await nats.StartAsync(Settings);
        await CreateAsync(other, "up");

        var stored = await Eventually.Get(
            "the last event", nats.ReadAsync, events => (string)events[^1]["subject"]! == "up3", TimeSpan.FromMinutes(2));
        var happened = (await other.SwarmnetAsync("events", "--since", "1h", "--until", "0s", "--filter", "type=service", "--format", "json"))
            .Succeeded().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => (string)JsonNode.Parse(line)!["place"]!);
        Assert.That(stored.Select(one => (string)one["id"]!), Is.EqualTo(happened), "each event once, in order");
        Assert.That(stored, Has.Count.EqualTo(restartsAll ? 20 : 16));
        var files = managers.SelectMany(manager => Directory.GetFiles(manager.DataDirectory, "*", SearchOption.AllDirectories).Append(manager.Log));
        var search = await Programs.RunAsync("grep", ["-ls", Token, .. files]);
        Assert.That(search.Output, Is.Empty, "the token is in no log and on no disk in plain text");
    }

    private static bool IsSnapshot(string path) => path.EndsWith(".snap", StringComparison.Ordinal);

    /// <summary>A write whose response was lost in an election is a conflict when it is repeated.</summary>
    private static async Task CreateAsync(DaemonProcess manager, string name)
    {
        for (var i = 0; i < 4; i++)
            await Eventually.Get(
                "an accepted write", () => manager.Api.PostAsync("/services/create", ServiceSpecs.Web($"{name}{i}", 0)),
                answer => answer.Status is 201 or 409);
    }
}
