using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Plugins;

/// <summary>Plugins on a real manager and a real worker.</summary>
[NonParallelizable]
internal sealed class PluginDaemonTests
{
    private const string Route = "/swarmnet/v1/plugins";
    private const string Token = "s3cret-t0ken";

    [Test, Category("Long")]
    public async Task Plugins_run_where_they_are_needed_and_do_not_outlive_their_daemon()
    {
        using var managers = new PluginFolder();
        using var workers = new PluginFolder();
        await using var manager = await StartAsync("m1", managers);
        await using var worker = await StartAsync("w1", workers);
        var address = await manager.InitAsync();
        var join = (string)(await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!["Worker"]!;
        (await worker.SwarmnetAsync("join", "--token", join, address)).Succeeded();
        foreach (var folder in (PluginFolder[])[managers, workers])
        {
            folder.Install("sink", PluginFolder.Manifest("sink", "logs"));
            folder.Install("store", PluginFolder.Manifest("store", "secrets"));
        }
        await UntilAsync("sink", "installed installed");

        var refused = await manager.SwarmnetAsync("plugin", "enable", "store", "mode=refuse", $"token={Token}");
        Assert.That(refused.Errors, Does.Contain("not running on m1: it did not start: cannot use ***"));
        Assert.That((await manager.Api.GetAsync("/swarmnet/v1/doctor")).Body, Does.Contain("plugin store on node m1 is failing"));
        (await manager.Api.PostAsync($"{Route}/store/set", new JsonObject { ["Unset"] = new JsonArray("mode") })).Succeeded();
        (await manager.SwarmnetAsync("plugin", "enable", "sink", $"token={Token}")).Succeeded();
        await UntilAsync("sink", "running running");
        await UntilAsync("store", "running installed");
        Assert.That((await worker.Api.GetAsync("/metrics")).Body, Does.Contain("swarmnet_plugin_up{plugin=\"sink\"} 1"));
        Assert.That((await worker.Api.GetAsync("/swarmnet/v1/doctor")).Body, Does.Contain("plugin sink is running on this node"));
        var audit = (await manager.Api.GetAsync("/swarmnet/v1/audit")).Body;
        Assert.That(audit, Does.Contain("update plugin"));
        Assert.That(audit + manager.ReadLog() + worker.ReadLog(), Does.Not.Contain(Token));

        await manager.Kill9Async();
        await Eventually.True("the end of the manager's plugins", () => Programs.With($"{managers.Root}/").IsEmpty);
        Assert.That(Programs.With($"{workers.Root}/"), Is.Not.Empty, "a worker's plugins need no manager");
        await manager.StartAgainAsync();
        await UntilAsync("store", "running installed");
        Assert.That((await manager.Api.PostAsync($"{Route}/sink/disable", null)).Status, Is.EqualTo(204));
        await Eventually.True("the end of the worker's plugin", () => Programs.With($"{workers.Root}/").IsEmpty);

        Assert.That((await manager.Api.PostAsync("/swarm/leave?force=true", null)).Status, Is.EqualTo(200));
        await Eventually.True("the end of the plugins of a host that left", () => Programs.With($"{managers.Root}/").IsEmpty);

        Task UntilAsync(string plugin, string states) => Eventually.Get(
            $"{plugin}: {states}",
            async () => string.Join(
                ' ', (await manager.Api.GetAsync($"{Route}/{plugin}")).Json["Nodes"]?.AsArray().Select(node => (string?)node!["State"]) ?? []),
            seen => seen == states);
    }

    private static Task<DaemonProcess> StartAsync(string hostname, PluginFolder plugins) =>
        DaemonProcess.StartAsync(new DaemonSetup { Hostname = hostname, MoreArguments = ["--plugin-dir", plugins.Root] });
}
