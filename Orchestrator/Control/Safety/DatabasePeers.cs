using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Safety;

/// <summary>
/// Detects peers: the replicas of one database that a Compose file declares as separate services, with the same stack
/// and image, one task each and their own writable data. A heuristic: it may only delay a stop or rank nodes. Pure.
/// </summary>
public static class DatabasePeers
{
    /// <returns>the service's peers, without the service itself; empty if it has none</returns>
    public static ImmutableArray<Service> OthersOf(StateSnapshot state, Service service)
    {
        if (!IsCandidate(state, service))
            return [];
        var (stack, image) = (StackOf(service), RepositoryOf(service));
        var similar = state.Unscoped.Services.Values.Where(other => other.Namespace == service.Namespace
            && StackOf(other) == stack && IsCandidate(state, other) && RepositoryOf(other) == image).ToArray();
        var writers = similar.SelectMany(DataSourcesOf, (one, source) => (one, source))
            .ToLookup(writer => writer.source, writer => writer.one);
        var peers = Array.FindAll(similar, HasOwnData);
        var isPeer = Array.Exists(peers, one => one.Id == service.Id);
        return isPeer ? [.. peers.Where(one => one.Id != service.Id)] : [];

        // Services that write to one volume or path share their data, so they are not replicas of each other.
        bool HasOwnData(Service one) => DataSourcesOf(one)
            .Any(source => writers[source].All(other => other.Id == one.Id || ArePinnedApart(one, other)));
    }

    /// <summary>Excludes autoscaled services, and those whose disruption budget names the peers explicitly.</summary>
    public static bool IsCandidate(StateSnapshot state, Service service) =>
        service.Spec is { Mode: { Kind: ModeKind.Replicated, Replicas: 1 } } spec && spec.Template.HasMounts()
        && StackOf(service) is not null && DataSourcesOf(service).Any() && state.PolicyOf(service) is null
        && !DisruptionBudget.Of(spec).Any();

    /// <summary>Different constraints imply different nodes, so equal names or paths are separate data.</summary>
    private static bool ArePinnedApart(Service one, Service other) =>
        one.Spec.Template.Placement?.Constraints is [_, ..] own
        && other.Spec.Template.Placement?.Constraints is [_, ..] others && !own.SequenceEqual(others);

    private static string? StackOf(Service service) => service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace);

    /// <summary>Omits the tag, which differs between peers during an update.</summary>
    private static string RepositoryOf(Service service) =>
        ImageName.NamesOf(service.Spec.Template.Container.Image)[0];

    private static IEnumerable<string> DataSourcesOf(Service service) => WritableMounts.Of(service.Spec.Template)
        .Select(mount => mount.Source).Where(MountSources.MayHoldData).Distinct();
}
