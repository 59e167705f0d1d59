using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Services with <see cref="RunPolicy.IfFinished"/>, and possible <see cref="SetupSteps"/>, that no other
/// service awaits. Only an exit shows whether such a service is a server or a setup step. So it is an ordinary service
/// until one of its tasks has ended for good, and from then on has the records of a one-shot. Pure.</summary>
public static class FinishedServices
{
    public static bool Includes(StateSnapshot state, Service service) =>
        (SetupSteps.MayBe(service) || RunsIfFinished(service)) && !OneShots.DependentsOf(state, service).Any();

    /// <summary>A replica has ended and is not restarted, or a release has skipped the service.</summary>
    public static bool HasEnded(StateSnapshot state, Service service) =>
        service.IsHeld || state.ActiveTasksOf(service.Id).Any(task => Restarts.IsFinal(state, task));

    public static bool HasRecords(StateSnapshot state, Service service) =>
        Includes(state, service) && (service.OneShot is not null || HasEnded(state, service));

    /// <summary>The last run of the revision's tasks has completed, so that revision is no server.</summary>
    public static bool HasCompleted(StateSnapshot state, Service service, ulong revision) => HasRecords(state, service)
        && new OneShotHistory(state, service).LastRunOf(revision) is { Outcome: JobOutcome.Complete };

    /// <summary>A service's records are removed with it, so the stack's history must tell a rollback which of its
    /// versions have finished.</summary>
    /// <param name="removed">services of one stack</param>
    public static IEnumerable<Change> MarkInHistory(StateSnapshot state, IReadOnlyList<Service> removed)
    {
        var finished = removed.Where(service => HasRecords(state, service))
            .Select(service => new OneShotHistory(state, service))
            .SelectMany(history => history.Runs.Where(run => run.Outcome == JobOutcome.Complete).Select(history.SpecOf))
            .OfType<ServiceSpec>().ToList();
        if (finished.Count == 0 || StackObjects.StackOf(removed[0]) is not { } stack)
            return [];
        return
            from revision in new StackRevisions(state.In(removed[0].Namespace), stack).All
            where revision.Services.Any(IsUnmarked)
            let marked = revision.Services.Select(item => IsUnmarked(item) ? item with { HasFinished = true } : item)
            select Change.Update(revision with { Services = [.. marked] });

        bool IsUnmarked(RecordedService item) => !item.HasFinished
            && finished.Exists(spec => spec.Name == item.Spec.Name && TemplateIdentity.AreSameVersion(spec, item.Spec));
    }

    private static bool RunsIfFinished(Service service) => ServiceOptions.Run.Of(service.Spec) == RunPolicy.IfFinished
        && !service.Spec.Mode.IsJob && OneShotHistory.MayBeKept(service);
}
