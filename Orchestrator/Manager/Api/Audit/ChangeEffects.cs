using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Tells an update from a write that stores the same content again, as each <c>docker stack deploy</c> does
/// for all services. Pure.</summary>
internal static class ChangeEffects
{
    /// <param name="state">before the changes</param>
    public static bool Any(StateSnapshot state, IEnumerable<Change> changes) =>
        changes.Any(change => change.Kind != ChangeKind.Precondition
            && Differs(StoredKinds.Of(change.Table).Find(state, change.Key), change.Value));

    public static bool AnyBetween(StateSnapshot before, StateSnapshot after) =>
        StateDifference.Between(before, after).Any(key => Differs(
            StoredKinds.Of(key.Table).Find(before, key.Key), StoredKinds.Of(key.Table).Find(after, key.Key)));

    private static bool Differs(IStoreObject? stored, IStoreObject? value) => (stored, value) switch
    {
        (null, ServiceRevision) => false, // the history repeats its service's spec
        ({ } old, { } next) => !Canonical.Same(old, WithBookkeepingOf(old, next)),
        _ => true,
    };

    /// <summary>Every write of a service adds a revision, and drops the status of an update that has ended.</summary>
    private static IStoreObject WithBookkeepingOf(IStoreObject stored, IStoreObject value)
    {
        if (stored is not Service old || value is not Service next)
            return value.WithMeta(stored.Meta);
        var hasEnded = old.UpdateStatus is { IsInProgress: false, IsPaused: false };
        return next with
        {
            Meta = old.Meta, Revision = old.Revision, PreviousRevision = old.PreviousRevision,
            PreviousRegistryAuth = old.PreviousRegistryAuth,
            UpdateStatus = next.UpdateStatus ?? (hasEnded ? old.UpdateStatus : null),
        };
    }
}
