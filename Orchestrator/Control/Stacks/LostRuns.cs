namespace Orchestrator.Control.Stacks;

/// <summary>Finds the one-shots whose effects a restore or reset has removed from the data. Pure.</summary>
public static class LostRuns
{
    /// <param name="state">the view of the service's namespace</param>
    /// <returns>null unless the data lacks a completed run, and an unchanged deployment would repeat it</returns>
    public static string? ReasonOf(StateSnapshot state, Service service)
    {
        if (service.OneShot is null || !OneShotHistory.IsKept(state, service))
            return null;
        var last = new OneShotHistory(state, service).Runs
            .LastOrDefault(run => run is { Outcome: JobOutcome.Complete, IsAbandoned: false });
        if (last is null || new OneShotData(state, service).LossSince(last) is not { } loss)
            return null;
        var verdict = new OneShotRule(state, state, service, new(ReleaseKind.Deployment)).Decide();
        return verdict.Action == OneShotAction.Run ? loss : null;
    }
}
