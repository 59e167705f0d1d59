using Orchestrator.Tests.Support.Compatibility;

namespace Orchestrator.Tests.Integration.Compatibility;

/// <summary>One variant of a scenario, with the program that its steps call.</summary>
internal sealed record ScenarioRun(Scenario Scenario, string Variant, string Client)
{
    /// <summary>The steps mostly wait for tasks, so several labs run side by side.</summary>
    private static readonly int ConcurrentLabs =
        int.TryParse(Environment.GetEnvironmentVariable("SWARMNET_TEST_LABS"), out var labs) ? labs : 4;

    /// <summary>Runs all of them against clusters of one program, and reports each result under a lock.</summary>
    /// <param name="transcripts">a folder for the unchanged output of all steps</param>
    public static Task RunAllAsync(
        IEnumerable<ScenarioRun> runs, string daemon, string transcripts,
        Action<ScenarioRun, OrderedDictionary<string, StepResult>> report)
    {
        Directory.CreateDirectory(transcripts);
        var reporting = new Lock();
        // A fixed distribution gives each scenario the same predecessors in every test run.
        var queues = runs.OrderBy(run => run.Scenario.Cluster).ThenByDescending(run => run.Scenario.Steps.Length)
            .Index().GroupBy(run => run.Index % ConcurrentLabs, run => run.Item);
        return Task.WhenAll(queues.Select(async queue =>
        {
            foreach (var group in queue.GroupBy(run => run.Scenario.Cluster == ClusterKind.Shared ? null : run))
            {
                await using var lab = await ScenarioLab.StartAsync(group.First().Scenario.Cluster, daemon);
                foreach (var run in group)
                {
                    var results = await lab.RunAsync(run, transcripts);
                    lock (reporting)
                        report(run, results);
                }
            }
        }));
    }
}
