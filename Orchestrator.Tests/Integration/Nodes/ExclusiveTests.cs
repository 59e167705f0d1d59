using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Nodes;

/// <summary>Two hosts, of which one is cut off while it runs the only task of an exclusive service.</summary>
[Category("Lab")]
internal sealed class ExclusiveTests
{
    [Test]
    public async Task The_task_of_a_cut_host_has_ended_before_another_one_starts()
    {
        await using var lab = await Lab.HostsAsync(2);
        await using var manager = await StartAsync(lab, 1);
        await using var worker = await StartAsync(lab, 2);
        var address = await manager.InitAsync(lab.Address(1), spec: []);
        var token = (await manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        var service = ServiceSpecs.Service("only", 1, "sh", "-c",
            $"while :; do date +%s%N >>{manager.Scratch}/task-$SWARMNET_TASK; sleep 0.05; done");
        service["Labels"] = new JsonObject { ["swarmnet.exclusive"] = "true" };
        service["TaskTemplate"]!["ContainerSpec"]!["Env"] = new JsonArray("SWARMNET_TASK={{.Task.ID}}");
        service["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.hostname==host2") };
        await manager.Api.CreateAsync(service);
        var first = (await manager.Api.WaitRunningAsync("only", 1))[0];
        (await manager.Api.UpdateAsync("only", spec => spec["TaskTemplate"]!["Placement"] = new JsonObject())).Succeeded();

        await lab.Cut(2);
        var second = (await Eventually.Get("another task", () => manager.Api.RunningAsync("only"),
            tasks => tasks is [var task] && task.Id != first.Id, Eventually.Patience * 2))[0];
        await Eventually.True("the second task's first line",
            () => new FileInfo(Path.Combine(manager.Scratch, $"task-{second.Id}")) is { Exists: true, Length: > 0 });
        var (ended, started) = (Times(manager, first)[^1], Times(manager, second)[0]);
        TestContext.Out.WriteLine($"{(started - ended) / 1e9:0.0} s without a task");
        Assert.That(started, Is.GreaterThan(ended));
        Assert.That(worker.TaskProcesses(), Is.Empty);

        await lab.Heal(2);
        var seen = await Eventually.Get("the end of the first task", () => manager.Api.TasksAsync("only"),
            tasks => tasks.Any(task => task.Id == first.Id && task.State == "orphaned"));
        Assert.That(seen.Single(task => task.Id == first.Id).Error, Does.StartWith("stopped by its node: no manager was reachable"));
        Assert.That((await manager.Api.WaitRunningAsync("only", 1))[0].Id, Is.EqualTo(second.Id));
    }

    private static Task<DaemonProcess> StartAsync(Lab lab, int host) => DaemonProcess.StartAsync(new DaemonSetup
    {
        Prefix = lab.RunIn(host), Listen = "0.0.0.0:2377", Hostname = $"host{host}",
    });

    private static long[] Times(DaemonProcess manager, TaskReading task) =>
    [
        .. File.ReadAllLines(Path.Combine(manager.Scratch, $"task-{task.Id}"))
            .Select(line => long.Parse(line, CultureInfo.InvariantCulture)),
    ];
}
