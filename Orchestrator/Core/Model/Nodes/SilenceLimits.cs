using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>
/// How long a node may be silent: labels of the cluster say it, so that managers of earlier versions keep them.
/// </summary>
/// <param name="Heartbeat">nodes give a sign of life so often</param>
/// <param name="Suspect">from then on it gets no new tasks</param>
/// <param name="Down">from then on it counts as lost</param>
public readonly record struct SilenceLimits(TimeSpan Heartbeat, TimeSpan Suspect, TimeSpan Down)
{
    /// <summary>Below that a heartbeat that is a little late would make a suspect of its node.</summary>
    private const double LeastSuspicion = 1.5;

    private const int LeastDown = 2;

    /// <summary>
    /// More would be most of the leader's work while little happens: in larger clusters nodes give a sign of life less
    /// often than the settings say.
    /// </summary>
    private const int MostHeartbeatsPerSecond = 250;

    /// <param name="spec">null: the cluster has no settings yet</param>
    /// <param name="nodes">of the cluster; where they slow the heartbeat down, all limits grow with it</param>
    public static SilenceLimits Of(ClusterSpec? spec, int nodes)
    {
        spec ??= new ClusterSpec();
        var heartbeat = HeartbeatOf(spec.HeartbeatPeriod, nodes);
        var slower = heartbeat / spec.HeartbeatPeriod;
        return new SilenceLimits(
            heartbeat,
            (Read(spec, LabelNames.SuspectAfter) ?? spec.HeartbeatPeriod * Defaults.HeartbeatsToSuspect) * slower,
            (Read(spec, LabelNames.DownAfter) ?? spec.HeartbeatPeriod * Defaults.HeartbeatGrace) * slower);
    }

    /// <summary>
    /// In whole seconds where it is slower, so that it changes seldom while a cluster grows. One node less never halves
    /// it: for less than half of what an agent knew it has to open another session.
    /// </summary>
    /// <param name="wanted">by the settings</param>
    public static TimeSpan HeartbeatOf(TimeSpan wanted, int nodes)
    {
        if (nodes <= MostHeartbeatsPerSecond * wanted.TotalSeconds)
            return wanted;
        return TimeSpan.FromSeconds(Math.Ceiling((double)nodes / MostHeartbeatsPerSecond));
    }

    /// <returns>what is wrong with the labels; null when nothing is</returns>
    public static string? ProblemOf(ClusterSpec spec)
    {
        foreach (var label in (string[])[LabelNames.SuspectAfter, LabelNames.DownAfter])
            if (spec.Labels.TryGetValue(label, out var text) && !DurationSyntax.TryParse(text, out _))
                return $"label {label}: '{text}' is not a valid duration: expected a value such as 3s";
        var (limits, beat) = (Of(spec, nodes: 0), Text(spec.HeartbeatPeriod));
        if (spec.Labels.ContainsKey(LabelNames.DownAfter) && limits.Down < spec.HeartbeatPeriod * LeastDown)
            return $"label {LabelNames.DownAfter}: {Text(limits.Down)} is too short, since nodes send a heartbeat "
                + $"every {beat}: use at least {Text(spec.HeartbeatPeriod * LeastDown)}, or a shorter heartbeat period";
        if (!spec.Labels.ContainsKey(LabelNames.SuspectAfter))
            return null;
        if (limits.Suspect < spec.HeartbeatPeriod * LeastSuspicion)
            return $"label {LabelNames.SuspectAfter}: {Text(limits.Suspect)} is too short, since nodes send a "
                + $"heartbeat every {beat}: use at least {Text(spec.HeartbeatPeriod * LeastSuspicion)}, or a shorter "
                + "heartbeat period";
        return limits.Suspect < limits.Down
            ? null
            : $"label {LabelNames.SuspectAfter}: {Text(limits.Suspect)} must be shorter than the heartbeat timeout "
                + $"of {Text(limits.Down)}: use a shorter duration, or a longer {LabelNames.DownAfter}";
    }

    private static TimeSpan? Read(ClusterSpec spec, string label) =>
        spec.Labels.TryGetValue(label, out var text) && DurationSyntax.TryParse(text, out var time) ? time : null;

    private static string Text(TimeSpan time) =>
        DurationSyntax.Format(time.Ticks * TimeSpan.NanosecondsPerTick);
}
