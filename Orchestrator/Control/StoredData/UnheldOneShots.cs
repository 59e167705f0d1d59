using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.StoredData;

/// <summary>Recognizes what a rollback of version 0.5 or earlier has done to a migration. Such a rollback stored no
/// hold: it left the migration's newer spec in place, and only turned its retries off. Pure.</summary>
internal static class UnheldOneShots
{
    /// <summary>Whether a rollback has left the migration behind: no service needs its current version.</summary>
    public static bool IsAbandoned(StateSnapshot state, Service migration)
    {
        var deployedAt = state.Revision(migration.Id, migration.TemplateRevision)!.Meta.CreatedAt;
        var dependents = OneShots.DependentsOf(state, migration).ToList();
        return !ServiceOptions.Run.IsSet(migration.Spec)
            && dependents.TrueForAll(dependent => HasReturnedToImage(state, dependent, deployedAt));
    }

    /// <summary>A retry that was created before the rollback may already be waiting, and must not start.</summary>
    public static bool HasCancelledRetry(StateSnapshot state, Service service)
    {
        if (AllowsRestarts(service.Spec))
            return false;
        var waiting = state.TasksOf(service.Id).Values.Where(task => task.Desired == TaskState.Ready).ToList();
        return waiting.Count > 0 && OneShots.IsMigration(state, service)
            && waiting.TrueForAll(task => OneShots.IsPendingRetry(task) && AllowsRestarts(state.SpecOf(task)));

        static bool AllowsRestarts(ServiceSpec spec) => spec.Template.Restart?.Condition != RestartCondition.None;
    }

    /// <summary>Whether the service's images were A, B and now A again, where B is from that time or later.</summary>
    private static bool HasReturnedToImage(StateSnapshot state, Service service, DateTimeOffset since)
    {
        var sinceFirstUse = state.RevisionsOf(service.Id).SkipWhile(HasOtherImage);
        return sinceFirstUse.Any(revision => HasOtherImage(revision) && revision.Meta.CreatedAt >= since);

        bool HasOtherImage(ServiceRevision revision) =>
            revision.Spec.Template.Container.Image != service.Spec.Template.Container.Image;
    }
}
