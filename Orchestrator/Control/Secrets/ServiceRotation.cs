using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.StoredData;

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
        // The update waits for the migrations that it would interrupt.
        if (service.Spec.Mode.IsJob)
            return changes;
        var awaited = OneShots.MigrationsUsing(state, service).Select(task => task.Id).ToImmutableArray();
        return changes.Select(change => change.Value is Service rotated && !awaited.IsEmpty
            ? change with { Value = rotated with { AwaitedTasks = awaited } }
            : change);

        bool IsRotated(FileReference use) => !use.IsPinned && replaced.Any(file => file.Id == use.Id);
    }

    /// <summary>An update would start an ordinary service again that is meant to run only once. A real job needs no
    /// such protection, because a rotation starts no new run. A one-shot is left to <see cref="OneShotRule"/>, unless a
    /// client is sending a deployment step by step, and will update the one-shot itself.</summary>
    private static bool MustNotRunAgain(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.IsJob || !OneShots.RunsToCompletion(service))
            return false;
        if (OneShotHistory.IsKept(state, service) && !StackRevisions.IsUnfinished(state, service))
            return JobDependencies.IsRolledBackUnderDependent(state, service);
        return StartConditions.HasReached(state, service, StartCondition.Completed)
            || (OneShots.IsMigration(state, service) && UnheldOneShots.IsAbandoned(state, service));
    }
}
