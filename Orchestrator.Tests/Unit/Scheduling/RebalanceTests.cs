using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Scheduling;

public sealed class RebalanceTests
{
    private const string Path = "POST /swarmnet/v1/rebalance";

    private const string Answer = """
        {"Moves":[{"Task":"t1","Service":"web","Slot":3,"From":"node1","To":"node2","Why":"3 of its tasks on node1, 0 on node2"}],
         "LeftAlone":[{"Service":"db","Why":"it is being updated"}],"UnderWay":2}
        """;

    [Test]
    public async Task Moves_are_printed_as_a_table_and_notes_go_to_stderr()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(Path, Answer);
        var run = await CliRun.RunAsync(daemon, "rebalance", "--max-moves", "3", "web", "db");
        Assert.That(run.ExitCode, Is.Zero, run.Error);
        Assert.That(daemon.Seen.Single().Body, Is.EqualTo("""{"Services":["web","db"],"MaxMoves":3}"""));
        Assert.That(run.Out, Is.EqualTo("""
            SERVICE   TASK      FROM      TO        WHY
            web       web.3     node1     node2     3 of its tasks on node1, 0 on node2

            """));
        Assert.That(run.Error, Is.EqualTo("""
            db is skipped: it is being updated
            Already moving: 2 tasks, counted against --max-moves.
            1 task will be moved. Check progress: swarmnet service ps web

            """));
    }

    [Test]
    public async Task A_rebalance_dry_run_is_requested_and_reported()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(Path, Answer);
        var run = await CliRun.RunAsync(daemon, "rebalance", "--dry-run");
        Assert.That(daemon.Seen.Single().Body, Is.EqualTo("""{"DryRun":true}"""));
        Assert.That(run.Error, Does.EndWith("1 task would be moved. Nothing was changed.\n"));
    }

    [Test]
    public async Task When_nothing_is_to_be_moved_a_sentence_says_so()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(Path, """{"Moves":[],"LeftAlone":[],"UnderWay":0}""");
        var run = await CliRun.RunAsync(daemon, "rebalance");
        Assert.That((run.ExitCode, run.Out, run.Error), Is.EqualTo((0, "", "No tasks to move.\n")));
        var json = await CliRun.RunAsync(daemon, "rebalance", "--format", "json");
        Assert.That(json.Out, Does.Contain("\"UnderWay\": 0"));
    }

    [Test]
    public async Task A_non_numeric_max_moves_is_rejected_before_anything_is_sent()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var run = await CliRun.RunAsync(daemon, "rebalance", "--max-moves", "many");
        Assert.That(run.ExitCode, Is.EqualTo(2));
        Assert.That(daemon.Seen, Is.Empty);
    }
}
