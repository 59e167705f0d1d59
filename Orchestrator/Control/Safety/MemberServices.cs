using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Safety;

/// <summary>
/// Recognizes the members of a database cluster that a Compose file writes as separate services: one stack, one image,
/// one replica and writable data of its own each. This is a guess, so it may only delay a stop or rank nodes. Pure.
/// </summary>
internal static class MemberServices
{
    /// <returns>the other members; empty if the service is none</returns>
    public static ImmutableArray<Service> OthersOf(StateSnapshot state, Service service)
    {
        if (!IsCandidate(state, service))
            return [];
        var (stack, image) = (StackOf(service), RepositoryOf(service));
        Service[] alike =
        [
            .. state.Unscoped.Services.Values.Where(other => other.Namespace == service.Namespace
                && StackOf(other) == stack && IsCandidate(state, other) && RepositoryOf(other) == image),
        ];
        var writers = alike.SelectMany(DataOf, (one, source) => (one, source))
            .ToLookup(writer => writer.source, writer => writer.one);
        var members = Array.FindAll(alike, one => DataOf(one)
            .Any(source => writers[source].All(other => other.Id == one.Id || ArePinnedApart(one, other))));
        var isMember = Array.Exists(members, one => one.Id == service.Id);
        return isMember ? [.. members.Where(one => one.Id != service.Id)] : [];
    }

    /// <summary>A disruption budget states the members itself.</summary>
    public static bool IsCandidate(StateSnapshot state, Service service) =>
        service.Spec is { Mode: { Kind: ModeKind.Replicated, Replicas: 1 } } spec && spec.Template.HasMounts()
        && StackOf(service) is not null && DataOf(service).Any() && state.PolicyOf(service) is null
        && !DisruptionBudget.Of(spec).Any();

    /// <summary>The same path or volume name is then other data, because it is on another node.</summary>
    private static bool ArePinnedApart(Service one, Service other) =>
        one.Spec.Template.Placement?.Constraints is [_, ..] own
        && other.Spec.Template.Placement?.Constraints is [_, ..] others && !own.SequenceEqual(others);

    private static string? StackOf(Service service) => service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace);

    /// <summary>Without the tag, in which the members differ during an update.</summary>
    private static string RepositoryOf(Service service) =>
        ImageName.NamesOf(service.Spec.Template.Container.Image)[0];

    private static IEnumerable<string> DataOf(Service service) => WritableMounts.Of(service.Spec.Template)
        .Select(mount => mount.Source).Where(MountSources.MayHoldData).Distinct();
}
