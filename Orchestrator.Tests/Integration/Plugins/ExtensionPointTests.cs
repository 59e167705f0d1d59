using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Plugins;

/// <summary>The sample plugins for admission and secrets, run by real daemons.</summary>
internal sealed class ExtensionPointTests
{
    private const string Value = "correct-horse-battery";

    [Test]
    public async Task The_samples_review_specs_and_provide_secrets()
    {
        using var plugins = new SamplePlugins("require-limits", "file-secrets");
        await using var daemon = await DaemonProcess.StartAsync(Setup(plugins, "host1"));
        await daemon.InitAsync();
        var store = await EnableStoreAsync(daemon);
        await CreateAsync(daemon, "web");
        var waiting = await UntilWaitingAsync(daemon, "web", "waiting for secret db from plugin file-secrets: cannot read default/password");
        await daemon.Api.CreateAsync(ServiceSpecs.Service("other", 1, "sleep", "6000"));
        await daemon.Api.WaitRunningAsync("other", 1);

        await File.WriteAllTextAsync(store, Value);
        var task = (await daemon.Api.WaitRunningAsync("web", 1)).Single();
        Assert.That((task.Id, task.Error), Is.EqualTo((waiting.Id, "")));
        await RequireValueAsync(daemon, task, Value);
        Assert.That(daemon.ReadLog(), Does.Not.Contain(Value));

        (await daemon.SwarmnetAsync("plugin", "enable", "require-limits", "max-mib=64")).Succeeded();
        var service = ServiceSpecs.Service("limited", 0, "sleep", "6000");
        Assert.That((await daemon.Api.PostAsync("/services/create", service)).Message, Is.EqualTo(
            "admission plugin require-limits refused service limited: the main container needs a memory limit of at most 64 MiB"));
        service["TaskTemplate"]!["Resources"] = JsonNode.Parse("""{"Limits":{"MemoryBytes":33554432}}""");
        await daemon.Api.CreateAsync(service);
    }

    [Test, Category("Long")]
    public async Task Tasks_keep_their_values_through_an_outage_a_new_leader_and_a_restart()
    {
        using var plugins = new SamplePlugins("require-limits", "file-secrets");
        await using var managers = new DaemonGroup();
        foreach (var name in (string[])["host1", "host2", "host3"])
            managers.Add(await DaemonProcess.StartAsync(Setup(plugins, name)));
        await managers.FormAsync();
        var store = await EnableStoreAsync(managers[1]);
        await File.WriteAllTextAsync(store, Value);
        await CreateAsync(managers[1], "web", "--mode", "global");
        var before = await managers[1].Api.WaitRunningAsync("web", 3);

        File.Delete(store);
        await CreateAsync(managers[1], "late", "--constraint", "node.hostname==host3");
        await UntilWaitingAsync(managers[1], "late", "cannot read");
        await managers[0].Kill9Async();
        await managers[0].StartAgainAsync();
        await managers[1].WaitReachableAsync(3);
        await File.WriteAllTextAsync(store, "newer");

        await RequireValueAsync(managers[1], (await managers[1].Api.WaitRunningAsync("late", 1)).Single(), "newer");
        Assert.That((await managers[1].Api.WaitRunningAsync("web", 3)).Select(task => task.Pid), Is.EquivalentTo(before.Select(task => task.Pid)));
        foreach (var task in before)
            await RequireValueAsync(managers[1], task, Value);

        (await managers[2].SwarmnetAsync("plugin", "enable", "require-limits")).Succeeded();
        foreach (var manager in managers)
            Assert.That((await manager.SwarmnetAsync("service", "create", "-d", "sleep", "1")).Errors, Does.Contain("needs a memory limit"));
    }

    private static DaemonSetup Setup(SamplePlugins plugins, string hostname) =>
        new() { Hostname = hostname, MoreArguments = ["--plugin-dir", plugins.Folder] };

    /// <returns>the file from which the secret "db" is read</returns>
    private static async Task<string> EnableStoreAsync(DaemonProcess manager)
    {
        var folder = Directory.CreateDirectory(Path.Combine(manager.Scratch, "store", "default"));
        (await manager.SwarmnetAsync("plugin", "enable", "file-secrets", $"directory={folder.Parent}")).Succeeded();
        (await manager.SwarmnetAsync("secret", "create", "--driver", "file-secrets", "--driver-opt", "file=password", "db")).Succeeded();
        return Path.Combine(folder.FullName, "password");
    }

    private static async Task CreateAsync(DaemonProcess manager, string name, params string[] flags) => (await manager.SwarmnetAsync(
        ["service", "create", "-d", "--name", name, "--secret", "db", "--secret", "source=db,env=DB", .. flags, "sleep", "6000"])).Succeeded();

    private static async Task<TaskReading> UntilWaitingAsync(DaemonProcess manager, string service, string error) =>
        (await Tests.Support.Builders.Eventually.Get(error, () => manager.Api.TasksAsync(service),
            tasks => tasks is [{ State: "preparing" } task] && task.Error.Contains(error, StringComparison.Ordinal)))[0];

    private static async Task RequireValueAsync(DaemonProcess manager, TaskReading task, string value) => Assert.That(
        (await manager.SwarmnetAsync("exec", task.Id, "sh", "-c", "echo $DB $(cat $SWARMNET_SECRETS/db)")).Succeeded(),
        Is.EqualTo($"{value} {value}"));
}
