namespace Orchestrator.Control.Jobs;

/// <summary>A cluster that was restored from a backup may be a rehearsal beside its original. So no schedule starts a
/// job or a backup in it, until a user resumes the schedules. Pure.</summary>
public static class ScheduleHold
{
    public const string ResumeCommand = "swarmnet update --resume-schedules";

    public static bool IsActive(StateSnapshot state) => state.Cluster?.Restores is [.., { HoldsSchedules: true }];

    /// <returns>the earliest possible time, unless the hold of the last restore has ended</returns>
    public static DateTimeOffset ResumedAt(StateSnapshot state) =>
        state.Cluster?.Restores.LastOrDefault()?.ResumedAt ?? DateTimeOffset.MinValue;

    public static Cluster Resume(Cluster cluster, DateTimeOffset now) =>
        cluster.Restores is [.. var earlier, { HoldsSchedules: true } last]
            ? cluster with { Restores = earlier.Add(last with { HoldsSchedules = false, ResumedAt = now }) }
            : cluster;
}
