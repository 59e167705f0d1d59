using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Volumes;

[Category("Lab"), NonParallelizable]
internal sealed class VolumeLabTests
{
    private LabCluster _cluster = null!;

    /// <summary>They live as long as the engines, which would wait for a stopped plugin at each volume lookup.</summary>
    private readonly List<WebApplication> _plugins = [];

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync() => _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        foreach (var plugin in _plugins)
            await plugin.DisposeAsync();
    }

    [Test]
    public async Task A_drained_volume_is_waited_for_until_a_reset_and_only_rm_deletes_it()
    {
        var host = await _cluster.CreateDatabaseAsync("shop");
        var drain = await _cluster.MustAsync($"node update --availability drain --wait host{host}");
        Assert.That(drain.Errors, Does.Contain($"volume shop stays on node host{host}. shop.1 will wait"));
        foreach (var command in new[] { "service ps --no-trunc shop", "explain service shop", "doctor" })
            await _cluster.WaitOutputAsync(command, "swarmnet volume reset shop");

        await _cluster.MustAsync("volume reset shop");
        Assert.That(await _cluster.DataOfAsync("shop"), Is.EqualTo((3 - host, "")));
        await _cluster.MustAsync($"node update --availability active host{host}");
        Assert.That((await _cluster.RunAsync("volume", "rm", "shop")).Errors, Does.Contain("in use by task shop.1"));

        Assert.That(await Lab.DockerAsync(host, "run", "--name", "reader", "-v", "shop:/data", "busybox:local", "ls", "/data"),
            Is.EqualTo("table\n"));
        Assert.That((await _cluster.RunAsync("volume", "rm", "--stale", "shop")).Errors, Does.Contain("container reader uses the volume"));
        await Lab.DockerAsync(host, "rm", "reader");
        await _cluster.MustAsync("volume rm --stale shop");
        Assert.That(await Lab.DockerAsync(host, "volume", "ls"), Does.Not.Contain("shop"));
        Assert.That((await _cluster.MustAsync("volume inspect -f {{.Node}} shop")).Output, Is.EqualTo($"host{3 - host}\n"));

        await _cluster.MustAsync("service rm shop");
        await _cluster.MustAsync("volume rm shop");
        Assert.That(await Lab.DockerAsync(3 - host, "volume", "ls"), Does.Not.Contain("shop"));
    }

    [Test]
    public async Task A_deleted_volume_is_not_created_again_empty()
    {
        var host = await _cluster.CreateDatabaseAsync("pruned");
        await _cluster.MustAsync("service scale -d pruned=0");
        await Eventually.Get("no container", () => Lab.DockerAsync(host, "ps", "-aq", "-f", "volume=pruned"), ids => ids.Length == 0);
        await Lab.DockerAsync(host, "volume", "rm", "pruned");
        await _cluster.MustAsync("service scale -d pruned=1");
        await _cluster.WaitOutputAsync("service ps --no-trunc pruned", "volume pruned was deleted on this node");

        await Lab.DockerAsync(host, "run", "--rm", "-v", "pruned:/data", "busybox:local", "touch", "/data/restored");
        await _cluster.WaitOutputAsync("service ps --no-trunc pruned", "was deleted and created again");
        await Eventually.Get(
            "the reset", () => _cluster.RunAsync("volume", "reset", "--node", $"host{host}", "pruned"), result => result.ExitCode == 0);
        Assert.That(await _cluster.DataOfAsync("pruned"), Is.EqualTo((host, "restored")));
        await _cluster.MustAsync("service rm pruned");
    }

    [Test]
    [Category("Long")]
    public async Task A_volume_plugin_that_starts_after_the_engine_is_found()
    {
        var data = Directory.CreateDirectory(Path.Combine(Lab.Directory, "late")).FullName;
        await File.WriteAllTextAsync(Path.Combine(data, "remote"), "");
        var plugins = Directory.CreateDirectory($"/proc/{Lab.EnginePid(2)}/root/run/docker/plugins").FullName;
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(Path.Combine(plugins, "late.sock")));
        var plugin = builder.Build();
        _plugins.Add(plugin);
        plugin.Run(async context =>
        {
            using var body = new StreamReader(context.Request.Body);
            await context.Json(context.Request.Path == "/VolumeDriver.Get" && !(await body.ReadToEndAsync()).Contains("files")
                ? """{"Err":"no such volume"}"""
                : $$"""{"Implements":["VolumeDriver"],"Volumes":[],"Volume":{"Name":"files"},"Mountpoint":"{{data}}"}""");
        });
        await plugin.StartAsync();

        await _cluster.MustAsync(
            "service create -d --no-resolve-image --name files --mount src=files,dst=/data,volume-driver=late nginx:latest");
        Assert.That(await _cluster.DataOfAsync("files"), Is.EqualTo((2, "remote")));
        Assert.That((await _cluster.MustAsync("volume ls -q")).Output, Does.Not.Contain("files"));
    }
}
