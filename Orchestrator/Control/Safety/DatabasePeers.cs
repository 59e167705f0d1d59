using Orchestrator.Core.Images;

namespace Orchestrator.Control.Safety;

/// <summary>Detects peers: replicas of one database that a Compose file declares as separate services. Peers have the
/// same stack and image, one task each, and their own writable data. Pure.</summary>
/// <remarks>This is a heuristic, so callers may use it only to delay a stop or to rank nodes.</remarks>
public static class DatabasePeers
{
    public static ImmutableArray<Service> OthersOf(StateSnapshot state, Service service)
    {
        if (!IsCandidate(state, service))
            return [];
        var (stack, image) = (StackOf(service), RepositoryOf(service));
        var similar = state.AllNamespaces.Services.Values.Where(other => other.Namespace == service.Namespace
            && StackOf(other) == stack && IsCandidate(state, other) && RepositoryOf(other) == image).ToArray();
        var writers = similar.SelectMany(DataSourcesOf, (writer, source) => (writer, source))
            .ToLookup(pair => pair.source, pair => pair.writer);
        var peers = Array.FindAll(similar, HasOwnData);
        var isPeer = Array.Exists(peers, candidate => candidate.Id == service.Id);
        return isPeer ? [.. peers.Where(candidate => candidate.Id != service.Id)] : [];

        // Services that write to one volume or path share their data, so they are not replicas of each other.
        bool HasOwnData(Service candidate) => DataSourcesOf(candidate)
            .Any(source => writers[source].All(other => other.Id == candidate.Id || ArePinnedApart(candidate, other)));
    }

    /// <summary>The names in each group of peers whose updates wait for each other after a deployment.</summary>
    public static IEnumerable<string[]> UpdatedOneAtATime(
        StateSnapshot before, StateSnapshot after, IEnumerable<Service> changed)
    {
        var replaced = changed
            .Where(service => before.Service(service.Id) is { } old && old.TemplateRevision != service.TemplateRevision)
            .ToList();
        var remaining = replaced.Select(service => service.Id).ToHashSet();
        foreach (var service in replaced)
        {
            if (!remaining.Contains(service.Id))
                continue;
            var group = OthersOf(after, service).Add(service).Where(peer => remaining.Contains(peer.Id)).ToList();
            remaining.ExceptWith(group.Select(peer => peer.Id));
            if (group.Count > 1 && group.Exists(peer => StopLimits.ParallelismOf(peer) > 0))
                yield return [.. group.Select(peer => peer.Spec.Name).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>Autoscaled services do not count, nor do those whose disruption budget defines their peers.</summary>
    public static bool IsCandidate(StateSnapshot state, Service service) =>
        service.Spec is { Mode: { Kind: ModeKind.Replicated, Replicas: 1 } } spec && spec.Template.HasMounts()
        && StackOf(service) is not null && DataSourcesOf(service).Any() && state.PolicyOf(service) is null
        && !DisruptionBudget.Of(spec).Any();

    /// <summary>Assumes that different constraints mean different nodes, so equal mounts do not share data.</summary>
    private static bool ArePinnedApart(Service candidate, Service other) =>
        candidate.Spec.Template.Placement?.Constraints is [_, ..] own
        && other.Spec.Template.Placement?.Constraints is [_, ..] others && !own.SequenceEqual(others);

    private static string? StackOf(Service service) => service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace);

    /// <summary>Omits the tag, which differs between peers during an update.</summary>
    private static string RepositoryOf(Service service) =>
        ImageName.NamesOf(service.Spec.Template.Container.Image)[0];

    private static IEnumerable<string> DataSourcesOf(Service service) => WritableMounts.Of(service.Spec.Template)
        .Select(mount => mount.Source).Where(MountSources.MayContainData).Distinct();
}
