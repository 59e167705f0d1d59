using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Secrets;

/// <summary>Updates one service to the new version of a rotated secret or config. Pure.</summary>
internal static class ServiceRotation
{
    /// <param name="replaced">all versions before the new one; a reference that is pinned to one of them stays</param>
    public static IEnumerable<Change> Changes(
        StateSnapshot state, Service service, SecretOrConfig[] replaced, FileId next, DateTimeOffset now)
    {
        if (!SpecReferences.FilesOf(service.Spec).Any(IsRotated) || MustNotRunAgain(state, service))
            return [];
        // Rotation does not affect addresses or ports, so it needs no allocation and cannot be rejected.
        var changes = Revisions.AddNext(state, service, service with
        {
            Spec = ServiceFiles.MapReferences(service.Spec, use => IsRotated(use) ? use with { Id = next } : use),
        }, UpdateState.Updating, Revisions.InProgress, now);
        // The update waits for the migrations that it would interrupt. Managers before version 0.5 cannot store that.
        if (state.Format < Formats.Version05 || service.Spec.Mode.IsJob)
            return changes;
        var awaited = OneShots.MigrationsUsing(state, service).Select(task => task.Id).ToImmutableArray();
        return changes.Select(change => change.Value is Service rotated && !awaited.IsEmpty
            ? change with { Value = rotated with { AwaitedTasks = awaited } }
            : change);

        bool IsRotated(FileReference use) => !use.IsPinned && replaced.Any(file => file.Id == use.Id);
    }

    /// <summary>An update would start an ordinary service again that is meant to run only once, as Compose files often
    /// describe a migration. A real job needs no such protection, because a rotation starts no new run.</summary>
    private static bool MustNotRunAgain(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.IsJob || !OneShots.RunsToCompletion(service.Spec))
            return false;
        return StartConditions.HasReached(state, service, StartCondition.Completed)
            || (OneShots.IsMigration(state, service) && IsAbandoned(state, service));
    }

    /// <summary>Whether a rollback has left the migration behind: no service needs its current version.</summary>
    private static bool IsAbandoned(StateSnapshot state, Service migration)
    {
        var deployedAt = state.Revision(migration.Id, migration.TemplateRevision)!.Meta.CreatedAt;
        return state.In(migration.Namespace).Services.Values
            .Where(other => OneShots.AwaitsCompletion(other.Spec, migration.Spec))
            .All(dependent => HasReturnedToImage(state, dependent, deployedAt));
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
