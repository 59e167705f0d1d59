using System.Diagnostics.Metrics;

namespace Orchestrator.Control;

public static class ControllerInstruments
{
    public static readonly Histogram<double> Decisions = Instruments.DurationHistogram(
        "swarmnet_controller_decision_seconds", "Time that a controller of the leader takes to decide");

    public static readonly Counter<long> Conflicts = Instruments.Count(
        "swarmnet_controller_overtaken_total", "Decisions that were repeated because of a concurrent change");

    private static readonly Counter<long> Restarts = Instruments.Count(
        "swarmnet_task_restarts_total", "Tasks that this leader created to replace failed tasks");

    public static void CountRestarts(Transaction committed)
    {
        foreach (var change in committed.Changes)
            if (change is { BaseVersion: 0, Value: ServiceTask { Restart.Failures: > 0 } })
                Restarts.Add(1);
    }
}
