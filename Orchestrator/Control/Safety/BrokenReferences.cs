using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Safety;

/// <summary>A service that can no longer reach or use another one.</summary>
/// <param name="Target">the other service, as the dependent names it</param>
public sealed record BrokenReference(Service Dependent, ReferenceKind Kind, string Target, string Reason)
{
    /// <summary>Whether the dependent still exists and has the reference.</summary>
    public bool RemainsIn(StateSnapshot state) => state.AllNamespaces.Service(Dependent.Id) is { } current
        && SpecReferences.Of(current.Spec, Kind)
            .Any(text => (Kind == ReferenceKind.AuthServer ? AuthAddress.Parse(text).Value?.Name : text) == Target);
}

/// <summary>Finds the references between services that a write would break. A service refers to its forward auth
/// server, to its depends_on targets, and to services whose network or volumes it shares. Pure.</summary>
public static class BrokenReferences
{
    private static readonly ReferenceKind[] Kinds =
        [ReferenceKind.AuthServer, ReferenceKind.Dependency, ReferenceKind.SharedService];

    public static IReadOnlyList<BrokenReference> Of(StateSnapshot state, ImmutableArray<Change> changes)
    {
        var before = state.AllNamespaces;
        var candidates = changes.Where(change => change.Kind != ChangeKind.Precondition)
            .SelectMany(change => AffectedBy(before, change))
            .Where(service => Kinds.Any(kind => SpecReferences.Of(service.Spec, kind).Any()))
            .DistinctBy(service => service.Id).ToList();
        if (candidates.Count == 0 || StateStore.After(before, new() { Changes = changes }, out _) is not { } after)
            return [];
        return [.. candidates.SelectMany(dependent => NewlyBroken(before, after, dependent))];
    }

    private static IEnumerable<Service> AffectedBy(StateSnapshot state, Change change)
    {
        if (change.Table == Table.ServiceNames) // any service with forward auth may use this Kubernetes Service's name
            return RouteIndexKeys.ServicesWithPrefix(state, RouteIndexKeys.OnForwardAuth);
        return change.Table == Table.Services && state.Service(new(change.Key)) is { } service
            ? Dependents.Of(state, service).Append(service)
            : [];
    }

    /// <summary>Reports only new problems, and only for references that both versions of the dependent have.</summary>
    private static IEnumerable<BrokenReference> NewlyBroken(StateSnapshot before, StateSnapshot after, Service old)
    {
        if (after.Service(old.Id) is not { } dependent || !WillRun(dependent))
            yield break;
        foreach (var kind in Kinds)
            foreach (var target in SpecReferences.Of(old.Spec, kind).Intersect(SpecReferences.Of(dependent.Spec, kind)))
            {
                var earlier = new Reference(before, old, kind, target);
                var current = new Reference(after, dependent, kind, target);
                var newProblems = current.Problems().Except(earlier.Problems());
                if (newProblems.Concat(current.LossesSince(earlier)).FirstOrDefault() is { } reason)
                    yield return new(dependent, kind, current.Name, reason);
            }
    }

    private static bool WillRun(Service service) => service.Spec.Mode.IsJob
        ? ServiceOptions.Schedule.IsSet(service.Spec) || service.Job?.Newest?.IsActive == true
        : !InUse.IsScaledToZero(service);

    /// <summary>A reference from the dependent to a target service (the server), resolved in one snapshot.</summary>
    private sealed class Reference(StateSnapshot state, Service dependent, ReferenceKind kind, string target)
    {
        /// <summary>The address of a forward auth server; null for the other kinds of reference.</summary>
        private readonly AuthAddress? _address =
            kind == ReferenceKind.AuthServer ? AuthAddress.Parse(target).Value : null;

        public string Name => _address?.Name ?? target;

        private AuthServer? Auth => _address is null ? null : AuthServers.Resolve(state, dependent, _address).Server;

        private Service? Server => _address is null
            ? state.In(dependent.Namespace).ResolveService(target)
            : state.Service(Auth?.Service ?? new(""));

        public IEnumerable<string> Problems()
        {
            if (Server is not { } server)
            {
                yield return _address is null
                    ? $"{Name} no longer exists"
                    : AuthServers.Resolve(state, dependent, _address).Problem!;
                yield break;
            }
            if (InUse.IsScaledToZero(server))
                yield return $"{Name} has 0 replicas";
            if (!state.Nodes.Values.Any(node => NodeEligibility.Allows(node, server.Spec)))
                yield return $"no node meets the constraints of {Name}";
            if (!IsCalled(server))
                yield break;
            if (!SharedNetworks(server).Any())
                yield return "they share no network";
            else if (!NetworkPolicies.AllowsAnyPort(state, server, dependent))
                yield return $"the --allow-from of {Name} does not list the caller";
        }

        /// <summary>The ports, aliases and mounts that the server no longer offers to the dependent.</summary>
        public IEnumerable<string> LossesSince(Reference earlier)
        {
            if (Server is not { } server || earlier.Server is not { } old)
                return [];
            if (Auth is { } auth)
                return HasMovedPort(old.Spec, server.Spec, auth.Port) ? [$"{Name} has replaced port {auth.Port}"] : [];
            if (IsCalled(server))
                return earlier.AliasesOf(old).Except(AliasesOf(server), StringComparer.OrdinalIgnoreCase)
                    .Select(alias => $"{Name} no longer has the alias {alias}");
            var sharesVolumes = Dependencies.Of(dependent.Spec).Any(link => link.Volumes && link.Service == target);
            return sharesVolumes
                ? MountTargetsOf(old).Except(MountTargetsOf(server)).Select(path => $"{Name} no longer mounts {path}")
                : [];
        }

        /// <summary>A dependent is assumed to call a service in its depends_on, unless it awaits completion.</summary>
        private bool IsCalled(Service server) => kind == ReferenceKind.Dependency && !server.Spec.Mode.IsJob
            && !ServiceOptions.DependsOn.Of(dependent.Spec)
                .Any(after => after.Service == target && after.Condition == StartCondition.Completed);

        private IEnumerable<string> SharedNetworks(Service server) =>
            SpecReferences.Of(server.Spec, ReferenceKind.Network)
                .Intersect(SpecReferences.Of(dependent.Spec, ReferenceKind.Network));

        private IEnumerable<string> AliasesOf(Service server) => server.Spec.Template.Networks
            .Where(joined => SharedNetworks(server).Contains(joined.Network)).SelectMany(joined => joined.Aliases);

        private static IEnumerable<string> MountTargetsOf(Service service) =>
            service.Spec.Template.Container.Mounts.Select(mount => mount.Target);

        /// <summary>A spec need not declare its ports, so one that is merely dropped may still be open.</summary>
        private static bool HasMovedPort(ServiceSpec old, ServiceSpec spec, int port) =>
            PortsOf(old).Except(PortsOf(spec)).Contains(port) && PortsOf(spec).Except(PortsOf(old)).Any();

        private static IEnumerable<int> PortsOf(ServiceSpec spec) =>
            TargetPorts.AllDeclared(spec).Concat((spec.Endpoint?.Ports ?? []).Select(port => (int)port.Target));
    }
}
