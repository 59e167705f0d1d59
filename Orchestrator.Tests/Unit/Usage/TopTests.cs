using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Usage;

[TestFixture]
public sealed class TopTests
{
    private const string Before = """
        {"Nodes":[{"ID":"n1","Hostname":"host1","NanoCPUs":2000000000,"MemoryBytes":4294967296},
                  {"ID":"n2","Hostname":"host2","NanoCPUs":4000000000,"MemoryBytes":8589934592}],
         "Tasks":[{"ID":"a","Name":"web.1","Service":"web","NodeID":"n1","Reserved":{"NanoCPUs":250000000,"MemoryBytes":0},
                   "Limit":{"NanoCPUs":500000000,"MemoryBytes":67108864},
                   "Use":{"ReadAt":"2026-11-20T17:00:00Z","CPUNanoseconds":1000000000,"MemoryBytes":1048576,"Processes":1}}]}
        """;

    /// <summary>Two seconds later: 0.5 s more CPU time, and a task whose node reports no usage.</summary>
    private const string Now = """
        {"Nodes":[{"ID":"n1","Hostname":"host1","NanoCPUs":2000000000,"MemoryBytes":4294967296},
                  {"ID":"n2","Hostname":"host2","NanoCPUs":4000000000,"MemoryBytes":8589934592}],
         "Tasks":[{"ID":"a","Name":"web.1","Service":"web","NodeID":"n1","Reserved":{"NanoCPUs":250000000,"MemoryBytes":0},
                   "Limit":{"NanoCPUs":500000000,"MemoryBytes":67108864},
                   "Use":{"ReadAt":"2026-11-20T17:00:02Z","CPUNanoseconds":1500000000,"MemoryBytes":2097152,"Processes":3,
                          "ReceivedBytes":2048,"SentBytes":1024}},
                  {"ID":"b","Name":"web.2","Service":"web","NodeID":"n2","Reserved":{"NanoCPUs":250000000,"MemoryBytes":0},
                   "Limit":{"NanoCPUs":500000000,"MemoryBytes":67108864}}]}
        """;

    private const string Traffic = """
        {"Services":[{"ID":"s1","Name":"web","Rates":{"Requests":200,"Errors":5,"P95Ms":48},"Callers":[
           {"Kind":"gateway","Name":"gateway","Rates":{"Requests":200,"Errors":5,"Retries":1.5,"P50Ms":4.21,"P95Ms":48,"P99Ms":250}},
           {"Kind":"service","Name":"gateway","Rates":{}}]}],
         "Warnings":["the traffic of node host2 is missing: it is down"]}
        """;

    [Test]
    public async Task Tasks_show_their_usage_reservations_and_limits() => Assert.That(await RunAsync("tasks"), Is.EqualTo("""
        TASK      NODE      CPU %     RESERVED / LIMIT   MEMORY    RESERVED / LIMIT   NET I/O       BLOCK I/O   PIDS
        web.1     host1     25.00%    0.25 / 0.5         2MiB      -- / 64MiB         2KiB / 1KiB   --          3
        web.2     host2     --        0.25 / 0.5         --        -- / 64MiB         --            --          --

        """));

    [Test]
    public async Task Services_are_the_sum_of_their_tasks() => Assert.That(await RunAsync(), Is.EqualTo("""
        SERVICE   TASKS     CPU %     RESERVED / LIMIT   MEMORY    RESERVED / LIMIT   NET I/O       BLOCK I/O   PIDS
        web       2         25.00%    0.5 / 1            2MiB      -- / 128MiB        2KiB / 1KiB   --          3

        """));

    [Test]
    public async Task Nodes_show_their_capacity_as_the_limit() => Assert.That(await RunAsync("nodes"), Is.EqualTo("""
        NODE      TASKS     CPU %     RESERVED / LIMIT   MEMORY    RESERVED / LIMIT   NET I/O       BLOCK I/O   PIDS
        host1     1         25.00%    0.25 / 2           2MiB      -- / 4GiB          2KiB / 1KiB   --          3
        host2     1         --        0.25 / 4           --        -- / 8GiB          --            --          --

        """));

    [Test]
    public async Task Services_show_their_requests_once_one_uses_the_proxy()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarmnet/v1/traffic", Traffic)
            .On("GET /swarmnet/v1/usage", Before).On("GET /swarmnet/v1/usage", Now);
        var outcome = await CliRun.RunAsync(daemon, "top");
        Assert.That(outcome.Out, Is.EqualTo("""
            SERVICE   TASKS     CPU %     RESERVED / LIMIT   MEMORY    RESERVED / LIMIT   NET I/O       BLOCK I/O   PIDS      REQ/S     5XX %     P95
            web       2         25.00%    0.5 / 1            2MiB      -- / 128MiB        2KiB / 1KiB   --          3         200       2.5%      48ms

            """));
        Assert.That(outcome.Error, Is.EqualTo("Warning: the traffic of node host2 is missing: it is down\n"));
    }

    [Test]
    public async Task Traffic_has_a_row_for_each_caller()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarmnet/v1/traffic", Traffic);
        Assert.That((await CliRun.RunAsync(daemon, "top", "traffic")).Out, Is.EqualTo("""
            SERVICE   CALLER      REQ/S     5XX %     P50       P95       P99       RETRIES/S   LIMITED/S
            web       (gateway)   200       2.5%      4.2ms     48ms      250ms     1.5         0
            web       gateway     0         --        --        --        --        0           0

            """));
    }

    [Test]
    public async Task Another_subject_is_refused()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var outcome = await CliRun.RunAsync(daemon, "top", "pods");
        Assert.That((outcome.ExitCode, daemon.Seen.Count), Is.EqualTo((2, 0)));
        Assert.That(outcome.Error, Does.Contain("use one of nodes, services, tasks"));
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarmnet/v1/traffic", "{}")
            .On("GET /swarmnet/v1/usage", Before).On("GET /swarmnet/v1/usage", Now);
        var outcome = await CliRun.RunAsync(daemon, ["top", .. arguments]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out;
    }
}
