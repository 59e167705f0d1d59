using System.Text.Json.Nodes;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Admission;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>A database task beside a standalone server that mounts the volume "data".</summary>
internal sealed class ForeignServerTests
{
    private const string Target = "/var/lib/postgresql/data";
    private const string Parent = "/var/lib/postgresql";

    [TestCase("data", Target, true), TestCase("data", "/pg", true), TestCase("other", Target, false)]
    public async Task The_task_waits_if_it_has_the_same_volume(string source, string target, bool waits) =>
        Assert.That(await WaitsAsync(TaskWith(source, target, target), new(Target, Target)), Is.EqualTo(waits));

    [TestCase("/pg/one", true), TestCase("/pg/one/", true), TestCase("/pg/two", false), TestCase("/pg", false)]
    public async Task The_task_waits_only_for_its_own_subdirectory(string pgData, bool waits) =>
        Assert.That(await WaitsAsync(TaskWith("data", Target, $"{Target}/one"), new("/pg", pgData)), Is.EqualTo(waits));

    [TestCase("postgres", false), TestCase("postgres -D /old", true), TestCase("postgres -c data_directory=/old", true)]
    [TestCase("postgres -c log_directory=/old/log", false), TestCase("postgres -c config_file=/etc/pg.conf", true)]
    [TestCase("/usr/lib/postgresql/17/bin/postgres -D /old", true)]
    public async Task A_server_on_another_volume_may_mount_the_volume(string command, bool waits) => Assert.That(
        await WaitsAsync(TaskWith("data", Target, null), new("/old", Target, command, OwnVolume: true)), Is.EqualTo(waits));

    [Test]
    public async Task PGDATA_counts_although_the_default_directory_has_a_volume() =>
        Assert.That(await WaitsAsync(TaskWith("data", Target, null), new("/pg", "/pg", OwnVolume: true)), Is.True);

    [TestCase(Parent, Parent, $"{Parent}/18/docker"), TestCase(Target, "/old", Target)]
    public async Task The_task_waits_if_a_data_directory_is_unknown(string target, string otherTarget, string pgData) =>
        Assert.That(await WaitsAsync(TaskWith("data", target, null), new(otherTarget, pgData)), Is.True);

    [TestCase("data", true), TestCase("other", false)]
    public async Task A_declared_claim_waits_for_any_writer(string source, bool waits)
    {
        var task = TaskWith(source, "/files", null) with { Claims = [new() { Target = "/files", IsDeclared = true }] };
        Assert.That(await WaitsAsync(task, new("/in", "", "tar c /in"), "container old can write"), Is.EqualTo(waits));
    }

    [TestCase("/backup.sh", false), TestCase("tar c /var/lib/postgresql/data", false), TestCase("-c fsync=on", true)]
    public async Task Only_a_server_delays_a_database(string command, bool waits) =>
        Assert.That(await WaitsAsync(TaskWith("data", Target, null), new(Target, Target, command)), Is.EqualTo(waits));

    [Test]
    public async Task An_application_shares_its_volume_with_its_twin() => Assert.That(
        await WaitsAsync(Application("/var/www/html"), new("/var/www/html", "", "apache2-foreground")), Is.False);

    [TestCase(false), TestCase(true)]
    public async Task Without_the_verdict_of_a_leader_a_writer_delays_the_task(bool isLeaderOlder)
    {
        var task = Application("/files") with { QueryLeader = (_, _) => Task.FromResult(isLeaderOlder ? new EngineUse() : null) };
        Assert.That(await WaitsAsync(task, new("/files", "", "serve"), "no up-to-date leader"), Is.True);
        Assert.That(await WaitsAsync(task with { SystemTargets = ["/files"] }, new("/files", "", "serve")), Is.False);
    }

    [TestCase("postgres", true), TestCase("/backup.sh", false)]
    public async Task A_database_of_any_name_waits_without_a_container(string cmd, bool waits)
    {
        var inspected = "";
        var task = TaskWith("data", Target, null) with { Claims = [], HasDefaultClaims = true, Inspected = found => inspected = found.ContainerId };
        var mounts = $$"""[{"Name": "data", "Source": "/volumes/data", "Destination": "{{Target}}", "RW": true}]""";
        var labels = "{}";
        await using var engine = await FakeEngine.StartAsync(async http =>
        {
            var path = http.Request.Path.Value!;
            if (path.EndsWith("/containers/create", StringComparison.Ordinal))
                labels = (await JsonNode.ParseAsync(http.Request.Body))!["Labels"]!.ToJsonString();
            await http.Json(path[(path.IndexOf('/', 1) + 1)..] switch
            {
                "containers/create" => """{"Id": "new"}""",
                "containers/new/json" => Details("new", labels, cmd),
                "containers/old/json" => Details("old", "{}", "postgres"),
                "containers/json" => $$"""
                    [{"Id": "old", "Names": ["/old"], "State": "running", "Command": "/wrapper.sh postgres", "Labels": {}, "Mounts": {{mounts}}}]
                    """,
                _ => "{}",
            });
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());

        await Assert.ThatAsync(() => runtime.PrepareAsync(task, default),
            waits ? Throws.TypeOf<RuntimeException>().With.Message.Contains("container old is a database server") : Throws.Nothing);
        Assert.That(engine.Requests.Any(request => request.StartsWith("DELETE", StringComparison.Ordinal)), Is.EqualTo(waits));
        Assert.That(inspected, Is.EqualTo("new"));

        string Details(string id, string ownLabels, string command) => $$"""
            {"Id": "{{id}}", "State": {"Status": "created"}, "Mounts": {{mounts}}, "Config": {"Image": "shop/db", "Labels": {{ownLabels}},
             "Entrypoint": ["/wrapper.sh"], "Cmd": ["{{command}}"], "Env": ["PGDATA={{Target}}"]} }
            """;
    }

    private static Task<EngineUse?> Leader(EngineUseRequest request, CancellationToken _)
    {
        var received = RecordSerializer.Deserialize<EngineUseRequest>(RecordSerializer.Serialize(request));
        return Task.FromResult<EngineUse?>(new() { SecondServers = [.. CreatedContainers.SecondServersAmong(received.Writers!)] });
    }

    private static RuntimeTask Application(string target)
    {
        var task = TaskWith("data", target, null);
        return task with { Claims = [], Container = task.Container with { Image = "wordpress" } };
    }

    private static RuntimeTask TaskWith(string source, string target, string? pgData)
    {
        var container = new ContainerSpec
        {
            Image = "postgres:17", Env = pgData is null ? [] : [$"PGDATA={pgData}"], Mounts = [new() { Type = MountType.Volume, Source = source, Target = target }],
        };
        var defaults = ImageDefaults.Of(new() { Name = "db", Template = new() { Container = container } });
        return RuntimeTasks.Task("one", container) with { Claims = defaults.Claims, QueryLeader = Leader };
    }

    private static async Task<bool> WaitsAsync(RuntimeTask task, Server server, string reason = "container old is a database server")
    {
        var ownVolume = server.OwnVolume ? $$""", {"Name": "own", "Source": "/volumes/own", "Destination": "{{Target}}", "RW": true}""" : "";
        var mounts = $$"""[{"Name": "data", "Source": "/volumes/data", "Destination": "{{server.Target}}", "RW": true}{{ownVolume}}]""";
        await using var engine = await FakeEngine.StartAsync(http =>
        {
            if (http.Request.Path.Value!.EndsWith("/old/json", StringComparison.Ordinal))
                return http.Json($$"""
                    {"Id": "old", "Mounts": {{mounts}}, "Config": {"Env": ["PGDATA={{server.PgData}}"],
                     "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["{{server.Command.Replace(" ", "\", \"", StringComparison.Ordinal)}}"]} }
                    """);
            var filter = JsonNode.Parse(http.Request.Query["filters"].ToString())!["volume"]!.AsObject();
            return http.Json(!filter.ContainsKey("data") && !filter.ContainsKey(server.Target) ? "[]" : $$"""
                [{"Id": "old", "Names": ["/old"], "State": "running", "Labels": {}, "Mounts": {{mounts}}}]
                """);
        });
        using var client = engine.Client();
        try
        {
            var (servers, own) = (new ForeignServers(client, task.ClusterId), task.Container);
            await servers.RequireNoWriterAsync(task, CancellationToken.None);
            await servers.RequireNoServerAsync(
                task, new() { Image = own.Image, Variables = own.Env, WritableTargets = [own.Mounts[0].Target] }, CancellationToken.None);
            return false;
        }
        catch (RuntimeException e) when (e.Message.Contains(reason, StringComparison.Ordinal))
        {
            return true;
        }
    }

    /// <param name="Target">where it mounts the volume "data"</param>
    /// <param name="OwnVolume">it also has another volume, at the default data directory</param>
    private sealed record Server(string Target, string PgData, string Command = "postgres", bool OwnVolume = false);
}
