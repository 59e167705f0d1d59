using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NewMountTests
{
    private readonly string _root = Directory.CreateTempSubdirectory().FullName;

    [TearDown]
    public void Delete() => Directory.Delete(_root, recursive: true);

    [TestCase(true, "/missing /fresh /absent /share"), TestCase(false, "/missing /fresh /absent")]
    public async Task The_label_lists_the_mounts_without_files(bool isFirstOnNode, string expected)
    {
        Directory.CreateDirectory($"{_root}/fresh/lost+found");
        await File.WriteAllTextAsync($"{_root}/fresh/.gitkeep", "");
        await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{_root}/used/base").FullName}/1", "");
        JsonNode? body = null;
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Method == "POST")
                body = await JsonNode.ParseAsync(context.Request.Body);
            await (context.Request.Path.Value!.Split('/')[^1] switch
            {
                "absent" => context.Refuse(404, "no such volume"),
                "old" => context.Json($$"""{"Name":"old","Driver":"local","Mountpoint":"{{_root}}/used"}"""),
                "share" => context.Json("""{"Name":"share","Driver":"plugin"}"""),
                _ => context.Json("""{"Id":"c1"}"""),
            });
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        ImmutableArray<Mount> mounts = [Bind("missing"), Bind("fresh"), Bind("used"), Named("absent"), Named("old"), Named("share")];

        await runtime.PrepareAsync(
            RuntimeTasks.Task("t1", new() { Image = "db", Mounts = mounts }) with { StartGrace = new() { IsFirstOnNode = isFirstOnNode } }, default);

        Assert.That(body!["Labels"]![LabelNames.NewMounts]!.ToString().Replace('\n', ' '), Is.EqualTo(expected));

        Mount Bind(string name) => new() { Type = MountType.Bind, Source = $"{_root}/{name}", Target = $"/{name}" };

        static Mount Named(string name) => new() { Type = MountType.Volume, Source = name, Target = $"/{name}" };
    }

    [Test]
    public async Task An_inspection_finds_the_new_mounts_and_their_last_change()
    {
        var changedAt = new DateTime(2040, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{_root}/base").FullName}/1", "");
        File.SetLastWriteTimeUtc($"{_root}/base/1", changedAt);
        var anonymous = new string('a', 64);
        await using var engine = await FakeEngine.StartAsync(context => context.Json($$$$"""
            {"Id":"c1","State":{"Status":"running","Health":{"Status":"unhealthy"}},
             "Config":{"Volumes":{"/image/":{},"/stated":{},"/old":{}},
               "Labels":{"{{{{LabelNames.ClusterId}}}}":"cluster1","{{{{LabelNames.TaskId}}}}":"t1","{{{{LabelNames.NewMounts}}}}":"/data"}},
             "HostConfig":{"Mounts":[{"Target":"/stated"}]},
             "Mounts":[{"Destination":"/data","Name":"data","Source":"{{{{_root}}}}"},{"Destination":"/old","Name":"old","Source":"{{{{_root}}}}"},
               {"Destination":"/image","Name":"{{{{anonymous}}}}","Source":"{{{{_root}}}}"},
               {"Destination":"/stated","Name":"{{{{anonymous}}}}","Source":"{{{{_root}}}}"}]}
            """));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());

        var mounts = (await runtime.InspectAsync("c1", default))!.NewMounts;

        Assert.That(mounts.Select(mount => (mount.Target, mount.IsDeclared)), Is.EqualTo([("/data", false), ("/image", true)]));
        Assert.That(mounts[0].ChangedAt?.UtcDateTime, Is.EqualTo(changedAt));
    }
}
