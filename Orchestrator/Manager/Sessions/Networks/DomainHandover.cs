using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>
/// Docker's client and those before version 0.5 move a domain with several requests: one service releases it or is
/// removed, and another takes it. Nodes keep the earlier domains of these services in between, and then hold requests
/// while the new owner starts. So they do if a deployment has to remove the old owner first. Pure.
/// </summary>
/// <param name="IsTaken">the service has taken a domain, but does not serve it yet</param>
internal sealed record DomainHandover(DateTimeOffset Since, bool IsTaken)
{
    /// <summary>A domain that no service takes is served for this long.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(1);

    /// <param name="changed">ids of services, including those of the earlier handovers</param>
    /// <returns>by service id</returns>
    public static SortedMap<DomainHandover> After(
        RouteTable before, IReadOnlyCollection<string> changed, StateSnapshot state, DateTimeOffset now)
    {
        var next = SortedMap<DomainHandover>.Empty.ToBuilder();
        foreach (var (id, handover) in before.Handovers)
            if (handover.IsTaken && handover.IsOpen(now) && IsStarting(state, new(id)))
                next[id] = handover;
        // A new port may be one that the gateway has to release.
        var hasNewPorts = new Lazy<bool>(() => changed.Any(id => (state.Service(new(id))?.IngressPorts ?? [])
            .Except(before.State.Service(new(id))?.IngressPorts ?? []).Any()));
        foreach (var moves in MovesOf(before, changed, state).GroupBy(move => (move.From.Namespace, move.From.Stack)))
        {
            var (space, stack) = moves.Key;
            var isInStack = moves.Select(move => move.To).OfType<Service>().DistinctBy(owner => owner.Id)
                .ToLookup(owner => owner.Namespace == space && StackObjects.StackOf(owner) == stack);
            var ids = moves.Select(move => move.From.Id.Value).Union(isInStack[true].Select(one => one.Key)).ToList();
            var kept = ids.Select(id => before.Handovers.GetValueOrDefault(id))
                .FirstOrDefault(one => one is { IsTaken: false }) ?? new(now, IsTaken: false);
            var isDeploying = new StackRevisions(state.In(space), stack).Open is not null;
            var isPending = isDeploying ? moves.Any(move => move.To is null) : moves.All(move => move.IsOnlyReleased);
            if (isPending && kept.IsOpen(now) && !isInStack[false].Any() && !hasNewPorts.Value)
                foreach (var id in ids)
                    next[id] = kept;
            else
                foreach (var owner in isInStack[true].Where(owner => IsStarting(state, owner.Id)))
                    next[owner.Key] = new(now, IsTaken: true);
        }
        return next.ToImmutable();
    }

    /// <summary>The clock may have been set back.</summary>
    private bool IsOpen(DateTimeOffset now) => Since <= now && now < Since + (IsTaken ? StartLimit : Limit);

    private static IEnumerable<Move> MovesOf(RouteTable before, IEnumerable<string> changed, StateSnapshot state)
    {
        var index = RouteIndex.Of(state);
        foreach (var id in changed)
        {
            if (before.Routes.Services.GetValueOrDefault(id)?.Service is not
                { Stack.Length: > 0, Http.Routes: { IsEmpty: false } routes } told)
                continue;
            var service = state.Service(told.Id);
            var own = (service is null ? [] : GatewayOptions.RoutesOf(RouteTakeovers.Served(state, service)))
                .Select(GatewayOptions.NameOf).ToHashSet();
            var hasNewRoute = !own.IsSubsetOf(routes.Select(GatewayOptions.NameOf));
            foreach (var route in routes.ExceptBy(own, GatewayOptions.NameOf))
            {
                var owner = index.OwnerOf(route.Host, route.Path);
                yield return new Move(told, owner, owner is null && service is not null && !hasNewRoute);
            }
        }
    }

    private static bool IsStarting(StateSnapshot state, ServiceId id) => state.Service(id) is { } service
        && (service.Spec.Mode.IsPerNode || state.ReplicasOf(service) > 0)
        && !state.TasksOf(id).Values.Any(task => task.Status is { Serves: true, Detected.Listening.IsEmpty: false });

    /// <summary>A route that nodes have for a service that no longer owns it.</summary>
    /// <param name="IsOnlyReleased">looks like a handover even if the client records no deployment</param>
    private sealed record Move(RoutedService From, Service? To, bool IsOnlyReleased);
}
