namespace Orchestrator.Control.Safety;

/// <summary>Finds the members of a group: services of one stack that stop one at a time, such as the replicas of a
/// database. The label <c>swarmnet.group</c> declares a group. Without it, the stored default applies. Pure.</summary>
public static class ServiceGroups
{
    private const string None = "none";

    /// <returns>null if the label is absent or <c>none</c></returns>
    public static string? DeclaredBy(ServiceSpec spec) =>
        ServiceOptions.Group.Of(spec) is { Length: > 0 } name and not None && !spec.Mode.IsJob ? name : null;

    public static ImmutableArray<Service> OthersOf(StateSnapshot state, Service service)
    {
        if (DeclaredBy(service.Spec) is { } name)
            return [.. StackPeersOf(state, service).Where(other => DeclaredBy(other.Spec) == name)];
        if (DefaultOf(state, service) is not { } group)
            return [];
        var similar = StackPeersOf(state, service).Where(other => DefaultOf(state, other)?.Name == group.Name).ToList();
        var writers = similar.Append(service)
            .SelectMany(writer => DataOf(state, writer), (writer, mount) => (writer, mount.Source))
            .ToLookup(pair => pair.Source, pair => pair.writer);
        var targets = OwnTargetsOf(service).ToHashSet();
        return targets.Count == 0 ? [] : [.. similar.Where(IsMember)];

        bool IsMember(Service other) => group.IgnoresTargets && DefaultOf(state, other)!.IgnoresTargets
            ? OwnTargetsOf(other).Any()
            : OwnTargetsOf(other).Any(targets.Contains);

        // Services that write to one volume or path share their data, so they are not replicas of each other.
        IEnumerable<string> OwnTargetsOf(Service member) => DataOf(state, member)
            .Where(mount => writers[mount.Source].All(other => other.Id == member.Id || ArePinnedApart(member, other)))
            .Select(mount => MountSources.Normalize(mount.Target));
    }

    /// <summary>The names in each default group whose updates wait for each other after a deployment.</summary>
    public static IEnumerable<string[]> UpdatedOneAtATime(
        StateSnapshot before, StateSnapshot after, IEnumerable<Service> changed)
    {
        var replaced = changed
            .Where(service => before.Service(service.Id) is { } old && old.TemplateRevision != service.TemplateRevision)
            .Where(service => DeclaredBy(service.Spec) is null)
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

    /// <summary>Whether a dump must be loaded in place, where the other members can reach the task. Declaring a group
    /// must not cost a service its safer restore into a copy, so only members with the same default count.</summary>
    public static bool NeedsMembersDuringLoad(StateSnapshot state, Service service) =>
        state.DefaultsOf(service) is { MembersCatchUp: false, Group: { } group }
        && OthersOf(state, service).Any(other => state.DefaultsOf(other).Group?.Name == group.Name);

    /// <summary>A quick test. If it is false, the service is in no group.</summary>
    public static bool IsCandidate(StateSnapshot state, Service service) =>
        DeclaredBy(service.Spec) is not null || DefaultOf(state, service) is not null;

    /// <summary>An update parallelism of 0 overrides a default group, but not a declared one.</summary>
    public static bool TakesTurns(Service service, ulong parallelism) =>
        parallelism > 0 || DeclaredBy(service.Spec) is not null;

    public static bool HasOneReplica(Service service) =>
        service.Spec.Mode is { Kind: ModeKind.Replicated, Replicas: 1 } && AutoscaleOptions.Of(service.Spec) is null;

    /// <summary>A disruption budget defines the service's peers itself.</summary>
    private static DefaultGroup? DefaultOf(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        var applies = spec.Template.HasMounts() && StackOf(service) is not null && HasOneReplica(service)
            && !ServiceOptions.Group.IsSet(spec) && DataOf(state, service).Any() && !DisruptionBudget.Of(spec).Any();
        return applies ? state.DefaultsOf(service).Group : null;
    }

    private static IEnumerable<Service> StackPeersOf(StateSnapshot state, Service service) =>
        state.AllNamespaces.Services.Values.Where(other => other.Id != service.Id
            && other.Namespace == service.Namespace && StackOf(other) == StackOf(service));

    /// <summary>Assumes that different constraints mean different nodes, so equal mounts do not share data.</summary>
    private static bool ArePinnedApart(Service candidate, Service other) =>
        candidate.Spec.Template.Placement?.Constraints is [_, ..] own
        && other.Spec.Template.Placement?.Constraints is [_, ..] others && !own.SequenceEqual(others);

    private static string? StackOf(Service service) => service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace);

    private static IEnumerable<Mount> DataOf(StateSnapshot state, Service service) =>
        state.DataOf(service).DataOf(service.Spec.Template);
}
