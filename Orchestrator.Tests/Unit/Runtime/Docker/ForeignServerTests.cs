using System.Text.Json.Nodes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>A database task beside a standalone server that mounts the volume "data" at /var/lib/postgresql/data.</summary>
internal sealed class ForeignServerTests
{
    private const string Target = "/var/lib/postgresql/data";

    [TestCase("data", Target, true), TestCase("data", "/pg", true), TestCase("other", Target, false)]
    public async Task The_task_waits_if_it_has_the_same_volume(string source, string target, bool waits)
    {
        await using var engine = await FakeEngine.StartAsync(http =>
        {
            var filter = JsonNode.Parse(http.Request.Query["filters"].ToString())!["volume"]!.AsObject();
            return http.Json(!filter.ContainsKey("data") && !filter.ContainsKey(Target) ? "[]" : $$"""
                [{"Id": "old", "Names": ["/old"], "State": "running", "Command": "docker-entrypoint.sh postgres", "Labels": {},
                  "Mounts": [{"Name": "data", "Source": "/volumes/data", "Destination": "{{Target}}", "RW": true}]}]
                """);
        });
        using var client = engine.Client();
        var task = RuntimeTasks.Task("one", new()
        {
            Image = "postgres:17", Env = [$"PGDATA={target}"], Mounts = [new() { Type = MountType.Volume, Source = source, Target = target }],
        });

        await Assert.ThatAsync(
            () => new ForeignServers(client, task.ClusterId).RequireNoneAsync(task, CancellationToken.None),
            waits ? Throws.TypeOf<RuntimeException>().With.Message.Contain("container old is a database server") : Throws.Nothing);
    }
}
