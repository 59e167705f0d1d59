using System.Diagnostics.Metrics;
using Orchestrator.Control.Store;

namespace Orchestrator.Control;

/// <summary>What the leader's controllers count.</summary>
internal static class ControllerInstruments
{
    public static readonly Histogram<double> Decisions = Instruments.Seconds(
        "swarmnet_controller_decision_seconds", "Time that a controller of the leader takes to decide");

    public static readonly Counter<long> Overtaken = Instruments.Count(
        "swarmnet_controller_overtaken_total",
        "Decisions that were repeated because of a concurrent change");

    private static readonly Counter<long> Restarts = Instruments.Count(
        "swarmnet_task_restarts_total", "Tasks that this leader created to replace failed tasks");

    /// <summary>The transaction has come into force.</summary>
    public static void CountRestarts(Transaction made)
    {
        foreach (var change in made.Changes)
            if (change is { BasedOn: 0, Value: ServiceTask { Restart.Failures: > 0 } })
                Restarts.Add(1);
    }
}
