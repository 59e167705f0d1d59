namespace Orchestrator.Control.Usage;

/// <summary>Chooses the interval of the nodes' resource usage reports, to bound the leader's work.</summary>
public static class UsagePeriods
{
    private const double ReportsPerSecond = 100;
    private const double TaskSamplesPerSecond = 5000;
    private const double MinSecondsAutoscaled = 2;
    private const double MinSeconds = 5;

    /// <summary>The headroom required to shorten the period, because every change is sent to all nodes.</summary>
    private const double Hysteresis = 1.2;

    /// <summary>A 2 % tolerance, so that 500 workers plus a few managers get the same period as 500 nodes.</summary>
    private const double Slack = 1.02;

    private static readonly double[] Steps = [2, 3, 5, 10, 15, 30, 60, 120];

    /// <param name="current">zero if there is none yet</param>
    public static TimeSpan Next(TimeSpan current, int nodes, int tasks, bool hasAutoscaling)
    {
        var shortest = hasAutoscaling ? MinSecondsAutoscaled : MinSeconds;
        var needed = Math.Max(nodes / ReportsPerSecond, tasks / TaskSamplesPerSecond);
        return TimeSpan.FromSeconds(Math.Clamp(current.TotalSeconds, StepFor(needed), StepFor(needed * Hysteresis)));

        double StepFor(double seconds) =>
            Steps.FirstOrDefault(step => step >= Math.Max(seconds / Slack, shortest), Steps[^1]);
    }
}
