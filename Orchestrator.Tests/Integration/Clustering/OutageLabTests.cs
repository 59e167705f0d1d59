using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>Host 2 has a stalled daemon or a stopped engine.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class OutageLabTests
{
    private const string ExitsWithZero = "trap 'exit 0' TERM; while :; do sleep 0.2; done";

    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task UpAsync() => _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TearDown]
    public async Task RemoveAsync()
    {
        (await _cluster.Manager.SwarmnetAsync("service", "rm", "s")).Succeeded();
        await _cluster.WaitSpreadAsync(0, 0);
    }

    [Test]
    public async Task The_only_task_on_a_stalled_node_serves_and_is_kept()
    {
        await CreateAsync("--constraint", "node.hostname==host2", "--publish", "8080:80", "--stop-grace-period", "1s", "nginx:latest");
        var task = (await _cluster.Api.WaitRunningAsync("s", 1)).Single();
        Programs.Kill(_cluster.Daemon(2).Pid, "STOP");
        try
        {
            await _cluster.WaitNodeAsync(2, "down");
            await _cluster.Lab.Cut(2);
            await ResponseAsync("refused");
            await _cluster.Lab.Heal(2);
            await ResponseAsync(" answers ");
        }
        finally
        {
            Programs.Kill(_cluster.Daemon(2).Pid, "CONT");
        }
        var tasks = await Eventually.Get("the removal of the replacement", () => _cluster.Api.TasksAsync("s"), all => all.Length == 1);
        Assert.That((tasks[0].Id, tasks[0].State), Is.EqualTo((task.Id, "running")));
    }

    [Test]
    public async Task A_task_ended_by_the_engine_is_restarted_on_failure_and_moves_if_the_engine_stays_down()
    {
        await CreateAsync("--replicas", "2", "--restart-condition", "on-failure", "--restart-delay", "100ms",
            "--replicas-max-per-node", "1", "busybox:local", "sh", "-c", ExitsWithZero);
        await _cluster.Lab.StopEngine(2);
        await _cluster.Lab.StartEngine(2);
        await _cluster.WaitSpreadAsync(1, 1);
        Assert.That((await _cluster.Api.TasksAsync("s")).Select(task => task.State), Does.Contain("failed").And.Not.Contain("complete"));

        (await _cluster.Manager.SwarmnetAsync("service", "update", "--quiet", "--update-monitor", "1ms", "--replicas-max-per-node", "2", "s"))
            .Succeeded();
        await _cluster.WaitSpreadAsync(1, 1);
        await _cluster.Lab.StopEngine(2);
        await Eventually.Get("both tasks on host1", () => _cluster.ContainersAsync(1), ids => ids.Length == 2, TimeSpan.FromSeconds(90));
        await _cluster.Lab.StartEngine(2);
        await _cluster.WaitEngineAsync(2, answers: true);
    }

    private async Task CreateAsync(params string[] arguments) =>
        (await _cluster.Manager.SwarmnetAsync(["service", "create", "--quiet", "--no-resolve-image", "--name", "s", .. arguments])).Succeeded();

    private Task<string> ResponseAsync(string text) => Eventually.Get(
        $"'{text}' from the published port", () => _cluster.Lab.Client.AskAsync(_cluster.Lab.Address(1), 8080),
        response => response.Contains(text, StringComparison.OrdinalIgnoreCase));
}
