using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Networks;

/// <summary>Derives a service's <see cref="NetworkPolicy"/> from its options. Pure.</summary>
public static class NetworkPolicies
{
    /// <returns>null if the service has neither an allow-list nor a bandwidth limit</returns>
    public static NetworkPolicy? Of(StateSnapshot state, Service service)
    {
        var policy = NetworkPolicyOptions.Read(service.Spec.Labels);
        if (policy is not { RestrictsCallers: true })
            return policy;
        var allowList = NetworkPolicyOptions.AllowFrom.Of(service.Spec);
        var listed =
            from item in allowList
            from caller in Resolve(state, service.Spec, item)
            select new AllowedCaller { Service = NetworkOwner(state, caller), Port = item.Port };

        // Replicas may always call each other: clustered databases depend on it.
        var allowed = listed.Prepend(new AllowedCaller { Service = service.Id }).ToList();
        var oneOffs = // the temporary services of "exec --new" get the access of their source service
            from caller in allowed
            from oneOff in FeatureIndex.OneOffsOf(state.AllNamespaces, caller.Service)
            select caller with { Service = oneOff.Id };
        return policy with
        {
            AllowFrom = [.. allowed.Concat(oneOffs).Distinct()],
            OpenPorts = [.. allowList.Where(item => item.IsAnyone).Select(item => item.Port).Distinct()],
        };
    }

    public static bool AllowsAnyPort(StateSnapshot state, Service callee, Service caller) =>
        Of(state, callee) is not { RestrictsCallers: true, OpenPorts.IsEmpty: true } policy
        || policy.AllowFrom.Any(allowed => allowed.Service == caller.Id);

    /// <summary>The services that an allow-list item names.</summary>
    /// <remarks>Includes removed services, because their tasks still need access while they stop.</remarks>
    public static ImmutableArray<ServiceRevision> Resolve(StateSnapshot state, ServiceSpec callee, CallerName name)
    {
        if (name.IsNone || name.IsAnyone)
            return [];
        var ns = name.Namespace is null ? callee.Namespace : Namespaces.ToStored(name.Namespace);
        // Without a namespace, a service of the callee's own stack takes precedence.
        if (name.Namespace is null && callee.Labels.TryGetValue(StackLabels.Namespace, out var stack)
            && RevisionsNamed(state.AllNamespaces, ns, $"{stack}_{name.Service}") is { IsEmpty: false } inStack)
            return inStack;
        return RevisionsNamed(state.AllNamespaces, ns, name.Service);
    }

    /// <summary>The services whose allow-list must be resolved again, because a possible caller has changed.</summary>
    public static IEnumerable<string> AffectedCallees(StateSnapshot before, StateSnapshot after) =>
        FeatureIndex.WithAllowList(after).Any() && CallersDiffer(before, after)
            ? FeatureIndex.WithAllowList(after).Select(service => service.Key)
            : [];

    private static bool CallersDiffer(StateSnapshot before, StateSnapshot after) =>
        before.ByService.Count != after.ByService.Count // also counts removed services that still have revisions
        || MapDifference.Between(before.Services, after.Services).Any(change => change.Before is not { } old
            || change.After is not { } next || old.Spec.Name != next.Spec.Name
            || ServiceOptions.NetworkFrom.TextIn(old.Spec) != ServiceOptions.NetworkFrom.TextIn(next.Spec));

    /// <returns>the newest revision of the service with this name, and of each removed service that had it</returns>
    private static ImmutableArray<ServiceRevision> RevisionsNamed(StateSnapshot state, string ns, string name)
    {
        var hasRemovedServices = state.ByService.Count > state.Services.Count;
        var removed = hasRemovedServices
            ? state.ServicesWithHistory.Where(id => !state.Services.ContainsKey(id))
                .Select(id => state.RevisionsOf(new ServiceId(id)).LastOrDefault()).OfType<ServiceRevision>()
                .Where(last => last.Spec.Namespace == ns
                    && last.Spec.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            : [];
        return state.In(ns).ServiceNamed(name) is { } service
            ? [new() { ServiceId = service.Id, Number = service.Revision, Spec = service.Spec }, .. removed]
            : [.. removed];
    }

    /// <summary>Follows <c>--network-from</c> to the service whose addresses the caller sends from.</summary>
    private static ServiceId NetworkOwner(StateSnapshot state, ServiceRevision caller)
    {
        var (id, spec) = (caller.ServiceId, caller.Spec);
        HashSet<ServiceId> seen = [];
        while (seen.Add(id) && ServiceOptions.NetworkFrom.Of(spec) is [var shared]
            && state.In(spec.Namespace).ResolveService(shared.Service) is { } owner)
            (id, spec) = (owner.Id, owner.Spec);
        return id;
    }
}
