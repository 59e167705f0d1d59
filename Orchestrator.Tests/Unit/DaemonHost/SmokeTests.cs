using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.DaemonHost;

/// <summary>The main path on two real daemons. It is here so that the default tier builds only one test project.</summary>
internal sealed class SmokeTests
{
    [Test]
    public async Task A_service_runs_on_two_nodes_survives_a_killed_daemon_and_is_removed()
    {
        await using var manager = await StartAsync("manager");
        await using var worker = await StartAsync("worker");
        var address = await manager.InitAsync();
        var token = (string)(await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!["Worker"]!;
        (await worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();

        (await manager.SwarmnetAsync("service", "create", "-d", "--name", "web", "--mode", "global", "sleep", "6000"))
            .Succeeded();
        var tasks = await manager.Api.WaitRunningAsync("web", 2);
        Assert.That(Processes(), Is.EquivalentTo(tasks.Select(task => task.Pid)));

        await worker.Kill9Async();
        Assert.That(Processes(), Is.EquivalentTo(tasks.Select(task => task.Pid)));

        // The new daemon can stop the task only if it has adopted it.
        await worker.StartAgainAsync();
        (await manager.SwarmnetAsync("service", "rm", "web")).Succeeded();
        await Eventually.True("the end of every task", () => !tasks.Any(task => Programs.Runs(task.Pid)));

        int[] Processes() => [.. manager.TaskProcesses(), .. worker.TaskProcesses()];
    }

    private static Task<DaemonProcess> StartAsync(string hostname) => DaemonProcess.StartAsync(new DaemonSetup
    {
        Hostname = hostname,
        // The daemon ends before the JIT's optimization of hot methods would pay off (milliseconds, hexadecimal).
        Environment = ImmutableSortedDictionary<string, string>.Empty.Add("DOTNET_TC_CallCountingDelayMs", "FFFF"),
    });
}
