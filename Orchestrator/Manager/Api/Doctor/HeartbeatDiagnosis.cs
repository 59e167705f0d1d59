using Orchestrator.Core.Names;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>How soon the cluster notices that a host is lost. Pure.</summary>
internal static class HeartbeatDiagnosis
{
    /// <summary>Warns if the cluster still has the former default heartbeat period.</summary>
    public static IEnumerable<Finding> Of(Cluster? cluster)
    {
        if (cluster is null || cluster.Spec.HeartbeatPeriod != Defaults.HeartbeatPeriod
            || cluster.Spec.Labels.ContainsKey(LabelNames.DownAfter))
            yield break;
        var current = HeartbeatTimeouts.Of(cluster.Spec, nodes: 0).Down;
        var newer = Defaults.NewHeartbeatPeriod * Defaults.HeartbeatGrace;
        yield return new Finding(Severity.Warn, "heartbeat",
            $"a failed node is detected after {current.TotalSeconds:0} s, the former default",
            $"its tasks are unavailable for that long; new clusters detect a failure after {newer.TotalSeconds:0} s",
            $"swarmnet update --dispatcher-heartbeat {Text(Defaults.NewHeartbeatPeriod)}, or to keep the current "
            + $"timeout: swarmnet update --down-after {Text(current)}");
    }

    private static string Text(TimeSpan time) => DurationSyntax.Format(time.Ticks * TimeSpan.NanosecondsPerTick);
}
