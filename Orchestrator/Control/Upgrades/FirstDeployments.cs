using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Upgrades;

/// <summary>Versions up to 0.6 dropped the Compose keys that isolate, so only a service's first deployment after the
/// upgrade shows which ones its file has. The stack's history records that deployment, because a change of the service
/// would make an unchanged file look changed. Pure.</summary>
public static class FirstDeployments
{
    /// <summary>Whether the keys of an older service are still unknown.</summary>
    public static bool IsPending(StateSnapshot state, Service stored) => !stored.Spec.HasSafeDefaults
        && !KeysOf(state, stored).Any()
        && !HistoryOf(state, stored).Any(revision => revision.CheckedServices.Contains(stored.Spec.Name));

    /// <summary>The <see cref="UnappliedKeys"/> of all specs that a rollback can restore.</summary>
    public static IEnumerable<string> KeysOf(StateSnapshot state, Service stored) => HistoryOf(state, stored)
        .SelectMany(revision => revision.Services).Select(item => item.Spec)
        .Where(spec => !stored.Spec.HasSafeDefaults && spec.Name == stored.Spec.Name)
        .Concat(state.RevisionsOf(stored.Id).Select(revision => revision.Spec)).SelectMany(UnappliedKeys.Of);

    /// <summary>Includes the names of earlier revisions, which expire.</summary>
    /// <param name="state">of one namespace</param>
    /// <param name="requested">its services are those of all namespaces</param>
    public static ImmutableArray<string> ToStore(StateSnapshot state, StackRevision requested) =>
        [
            .. requested.CheckedServices.Intersect(requested.Deployment!.Services)
                .Union(new StackRevisions(state, requested.Stack).All.SelectMany(old => old.CheckedServices))
                .Where(name => state.ServiceNamed(name) is { Spec.HasSafeDefaults: false })
                .Order(StringComparer.Ordinal),
        ];

    private static IReadOnlyList<StackRevision> HistoryOf(StateSnapshot state, Service service) =>
        StackObjects.StackOf(service) is { } stack ? new StackRevisions(state.In(service.Namespace), stack).All : [];
}
