using Orchestrator.Control.Jobs;

namespace Orchestrator.Manager.Problems;

/// <summary>Reports the <see cref="ScheduleHold"/>. Pure.</summary>
internal static class ScheduleProblems
{
    /// <summary>The alert is repeated, because a forgotten hold leaves production without backups.</summary>
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        if (!ScheduleHold.IsActive(state))
            yield break;
        var finding = new Finding(Severity.Warn, BackupProblems.Check, "scheduled jobs and backups are held",
            FormattableString.Invariant(
                $"the cluster was restored from a backup at {state.Cluster!.Restores[^1].At.UtcDateTime:u}"),
            $"unless this is a rehearsal, restore the volumes, and run {ScheduleHold.ResumeCommand}");
        yield return new(ProblemKind.Schedules, "held", finding)
        {
            MayBeTransient = false, RepeatInterval = TimeSpan.FromDays(1),
        };
    }
}
