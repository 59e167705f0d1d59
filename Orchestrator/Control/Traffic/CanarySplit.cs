namespace Orchestrator.Control.Traffic;

/// <summary>The share of requests for the canary tasks of an update. Pure.</summary>
internal static class CanarySplit
{
    /// <summary>Canary analysis implies a split, because the proxy then ejects failing canaries only briefly.</summary>
    public static TrafficSplit? Of(StateSnapshot state, Service service) =>
        IsCanaryStage(service) && IsRequested(service.Spec)
            ? new TrafficSplit
            {
                Revision = service.TemplateRevision,
                Percent = CanaryOptions.Traffic.Of(service.Spec) ?? PercentOfTasks(state, service),
            }
            : null;

    public static bool IsRequested(ServiceSpec spec) =>
        CanaryOptions.Traffic.IsSet(spec) || CanaryOptions.HasAnalysis(spec);

    /// <summary>True until the canaries are promoted or rolled back, or the update completes. An update that a failure
    /// has paused stays in this stage, so that the traffic to its canaries stays limited.</summary>
    public static bool IsCanaryStage(Service service) =>
        service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, Canary: > 0 }
        && service.UpdateChangesTemplate();

    private static int PercentOfTasks(StateSnapshot state, Service service)
    {
        var ready = state.ActiveTasksOf(service.Id).Where(task => task.Status.IsServing).ToList();
        var canaries = ready.Count(task => task.Revision == service.TemplateRevision);
        return Math.Max(1, 100 * canaries / Math.Max(1, ready.Count));
    }
}
