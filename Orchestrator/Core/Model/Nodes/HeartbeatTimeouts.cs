using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>Stored as cluster labels.</summary>
/// <param name="Heartbeat">the heartbeat period</param>
/// <param name="Suspect">after this long without a heartbeat, a node gets no new tasks</param>
/// <param name="Down">after this long without a heartbeat, a node is down</param>
public readonly record struct HeartbeatTimeouts(TimeSpan Heartbeat, TimeSpan Suspect, TimeSpan Down)
{
    /// <summary>In heartbeat periods. With less, a slightly late heartbeat would make its node suspect.</summary>
    private const double MinSuspect = 1.5;

    private const int MinDown = 2;

    /// <summary>Large clusters lengthen the period to keep this rate. More would dominate an idle leader.</summary>
    private const int MaxHeartbeatsPerSecond = 250;

    /// <param name="spec">null if the cluster has no settings yet</param>
    /// <param name="nodes">the cluster's size; if it lengthens the period, all timeouts grow in proportion</param>
    public static HeartbeatTimeouts Of(ClusterSpec? spec, int nodes)
    {
        spec ??= new ClusterSpec();
        var heartbeat = HeartbeatOf(spec.HeartbeatPeriod, nodes);
        var stretch = heartbeat / spec.HeartbeatPeriod;
        return new HeartbeatTimeouts(
            heartbeat,
            (Read(spec, LabelNames.SuspectAfter) ?? spec.HeartbeatPeriod * Defaults.HeartbeatsToSuspect) * stretch,
            (Read(spec, LabelNames.DownAfter) ?? spec.HeartbeatPeriod * Defaults.HeartbeatGrace) * stretch);
    }

    /// <summary>A lengthened period is rounded up to whole seconds, so that it rarely changes. Removing one node never
    /// cuts the period to less than half, which would force every agent to open a new session.</summary>
    public static TimeSpan HeartbeatOf(TimeSpan configured, int nodes)
    {
        if (nodes <= MaxHeartbeatsPerSecond * configured.TotalSeconds)
            return configured;
        return TimeSpan.FromSeconds(Math.Ceiling((double)nodes / MaxHeartbeatsPerSecond));
    }

    /// <returns>an error message; null if the labels are valid</returns>
    public static string? ProblemOf(ClusterSpec spec)
    {
        foreach (var label in (string[])[LabelNames.SuspectAfter, LabelNames.DownAfter])
            if (spec.Labels.TryGetValue(label, out var text) && !DurationSyntax.TryParse(text, out _))
                return $"label {label}: '{text}' is not a valid duration: expected a value such as 3s";
        var (limits, period) = (Of(spec, nodes: 0), Text(spec.HeartbeatPeriod));
        if (spec.Labels.ContainsKey(LabelNames.DownAfter) && limits.Down < spec.HeartbeatPeriod * MinDown)
            return $"label {LabelNames.DownAfter}: {Text(limits.Down)} is too short, since nodes send a heartbeat "
                + $"every {period}: use at least {Text(spec.HeartbeatPeriod * MinDown)}, or a shorter heartbeat period";
        if (!spec.Labels.ContainsKey(LabelNames.SuspectAfter))
            return null;
        if (limits.Suspect < spec.HeartbeatPeriod * MinSuspect)
            return $"label {LabelNames.SuspectAfter}: {Text(limits.Suspect)} is too short, since nodes send a "
                + $"heartbeat every {period}: use at least {Text(spec.HeartbeatPeriod * MinSuspect)}, or a shorter "
                + "heartbeat period";
        return limits.Suspect < limits.Down
            ? null
            : $"label {LabelNames.SuspectAfter}: {Text(limits.Suspect)} must be shorter than the heartbeat timeout "
                + $"of {Text(limits.Down)}: use a shorter duration, or a longer {LabelNames.DownAfter}";
    }

    private static TimeSpan? Read(ClusterSpec spec, string label) =>
        spec.Labels.TryGetValue(label, out var text) && DurationSyntax.TryParse(text, out var time) ? time : null;

    private static string Text(TimeSpan time) => DurationSyntax.Format(time);
}
