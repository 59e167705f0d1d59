using System.Globalization;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Runs one seed: checks safety while faults are injected, then convergence after they are healed.</summary>
internal static class ClusterSimulation
{
    /// <summary>How many events the report of a failure shows; <c>EVENTS=n</c> shows more.</summary>
    private static readonly int ShownEvents =
        int.Parse(Environment.GetEnvironmentVariable("EVENTS") ?? "400", CultureInfo.InvariantCulture);


    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <returns>The failure with the last events; null if no invariant was violated.</returns>
    /// <param name="scenario">adds loads, controllers and rules before the cluster begins; called again to trace a failure</param>
    /// <param name="hosts">null for a random number</param>
    public static string? Failure(int seed, Action<SimulatedCluster>? scenario = null, int? hosts = null) =>
        Run(seed, scenario, hosts, isTraced: false) is null ? null : Run(seed, scenario, hosts, isTraced: true);

    private static string? Run(int seed, Action<SimulatedCluster>? scenario, int? hosts, bool isTraced)
    {
        var cluster = new SimulatedCluster(seed, isTraced, hosts);
        // NUnit's context would post the continuations of simulated requests to other threads.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            scenario?.Invoke(cluster);
            cluster.Begin();
            RunFor(cluster, cluster.TimeUntilHealing ?? TimeSpan.FromSeconds(cluster.Random.Next(60, 400)));
            cluster.Heal();
            return Missing(cluster) is { } missing
                ? Report(cluster, seed, $"{Timeout.TotalMinutes} minutes after everything was healed: {missing}")
                : null;
        }
        catch (Exception e)
        {
            // An exception of any type counts as a failure.
            return Report(cluster, seed, e is SafetyViolation ? e.Message : e.ToString());
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private static string? Missing(SimulatedCluster cluster)
    {
        var end = cluster.Time.Now + HostClock.Units(Timeout);
        List<string> unmet = [];
        while (cluster.Time.Now < end)
        {
            cluster.World.Operator.Repair();
            RunFor(cluster, PollInterval);
            if ((cluster.Workload.HaveSaidAll() ? Goal.Missing(cluster) : "people still want something") is not { } missing)
                return null;
            unmet.Add(missing);
        }
        // The last condition may be a passing one, such as the run of a scheduled job.
        return unmet.CountBy(text => text).MaxBy(pair => pair.Value).Key;
    }

    private static void RunFor(SimulatedCluster cluster, TimeSpan time)
    {
        var until = cluster.Time.Now + HostClock.Units(time);
        while (cluster.Time.Step(until))
        {
        }
    }

    private static string Report(SimulatedCluster cluster, int seed, string failure) => string.Create(CultureInfo.InvariantCulture,
        $"seed {seed} ({cluster}): {failure}\nlast events:\n{cluster.History(ShownEvents)}\nSEED={seed} runs it again");
}
