using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The gateway routes that the services of one stack have lost, but that nodes still serve. Pure.</summary>
internal sealed class StackRouteMoves(StateSnapshot state, string ns, string stack, List<RouteMove> moves)
{
    /// <summary>The services of this stack that have taken one of the routes.</summary>
    public IEnumerable<Service> NewOwners =>
        moves.Select(move => move.To).OfType<Service>().Where(IsInStack).DistinctBy(owner => owner.Id);

    /// <summary>The old and the new owners.</summary>
    public IEnumerable<string> ServiceIds =>
        moves.Select(move => move.From.Id.Value).Union(NewOwners.Select(owner => owner.Key));

    /// <param name="changed">the IDs of the services to examine</param>
    public static List<StackRouteMoves> Find(RouteTable before, IEnumerable<string> changed, StateSnapshot state) =>
    [
        .. MovesOf(before, changed, state).GroupBy(move => (move.From.Namespace, move.From.Stack))
            .Select(group => new StackRouteMoves(state, group.Key.Namespace, group.Key.Stack, [.. group])),
    ];

    /// <summary>Whether a later API call is likely to give an ownerless route to a service of the stack.</summary>
    public bool ExpectsNewOwner()
    {
        if (moves.Exists(move => move.To is not null && !IsInStack(move.To)))
            return false; // another stack has taken a route
        var isDeploying = new StackRevisions(state.In(ns), stack).Unfinished is not null;
        if (isDeploying)
            return moves.Exists(move => move.To is null);
        // Docker's client does not announce its deployments, so guess from the change. Only dropping routes looks like
        // the first half of a move. Deleting the service or giving it another route looks like a complete change.
        return moves.TrueForAll(move => move is { To: null, IsOwnerDeletedOrRerouted: false });
    }

    private bool IsInStack(Service service) => service.Namespace == ns && StackObjects.StackOf(service) == stack;

    /// <summary>Compares the routes that nodes serve, which lag behind during a cutover, with the new state.</summary>
    private static IEnumerable<RouteMove> MovesOf(RouteTable before, IEnumerable<string> changed, StateSnapshot state)
    {
        var index = RouteIndex.Of(state);
        foreach (var id in changed)
        {
            var oldOwner = before.Routes.Services.GetValueOrDefault(id)?.Service;
            if (oldOwner is not { Stack.Length: > 0, Http.Routes: { IsEmpty: false } routes })
                continue;
            var service = state.Service(oldOwner.Id);
            var newNames = (service is null ? [] : RouteNames.Of(new BackendRouting(state, service).Union.Spec))
                .ToHashSet();
            var isDeletedOrRerouted = service is null || !newNames.IsSubsetOf(routes.Select(GatewayOptions.NameOf));
            foreach (var route in routes.ExceptBy(newNames, GatewayOptions.NameOf))
                yield return new RouteMove(oldOwner, index.OwnerOf(route.Host, route.Path), isDeletedOrRerouted);
        }
    }
}

/// <summary>A route that <c>From</c> has lost, but nodes still serve. <c>To</c> is its new owner, if any.</summary>
/// <param name="IsOwnerDeletedOrRerouted"><c>From</c> was deleted, or has gained another route</param>
internal sealed record RouteMove(RoutedService From, Service? To, bool IsOwnerDeletedOrRerouted);
