using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>
/// A service's timer that avoids downtime while a gateway domain moves between two services of a stack. Docker's
/// client, and clients before version 0.5, need several requests for that, and a deployment may have to remove the old
/// owner first. Deployments that move a domain in one step use <see cref="RouteCutovers"/> instead.
/// </summary>
/// <param name="HasNewOwner">false while the domain has no owner, and nodes keep serving the old routes; true while
/// nodes queue its requests until a task of the new owner is listening</param>
internal sealed record DomainCutover(DateTimeOffset Since, bool HasNewOwner)
{
    /// <summary>How long the old routes are served if no service takes over the domain.</summary>
    public static readonly TimeSpan NewOwnerTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The cutovers of the next route table, by service ID.</summary>
    /// <param name="changed">IDs of the changed services, and of the services with an earlier cutover</param>
    public static SortedMap<DomainCutover> After(
        RouteTable before, IReadOnlyCollection<string> changed, StateSnapshot state, DateTimeOffset now)
    {
        var next = SortedMap<DomainCutover>.Empty.ToBuilder();
        foreach (var (id, cutover) in before.Cutovers)
            if (cutover.HasNewOwner && cutover.IsActive(now) && AwaitsListeningTask(state, new ServiceId(id)))
                next[id] = cutover;
        var hasNewPorts = new Lazy<bool>(() => changed.Any(id => PublishesNewPort(new ServiceId(id))));
        foreach (var moves in MovesOf(before, changed, state).GroupBy(move => (move.From.Namespace, move.From.Stack)))
            foreach (var (id, cutover) in CutoversInStack([.. moves], before, state, now, hasNewPorts))
                next[id] = cutover;
        return next.ToImmutable();

        bool PublishesNewPort(ServiceId id) =>
            (state.Service(id)?.IngressPorts ?? []).Except(before.State.Service(id)?.IngressPorts ?? []).Any();
    }

    /// <summary>While a route waits for an owner, all services involved keep their old routes, so that swapped domains
    /// change together. Afterwards, only the new owners that are still starting get a cutover.</summary>
    private static IEnumerable<(string Id, DomainCutover Cutover)> CutoversInStack(
        List<RouteMove> moves, RouteTable before, StateSnapshot state, DateTimeOffset now, Lazy<bool> hasNewPorts)
    {
        var (ns, stack) = (moves[0].From.Namespace, moves[0].From.Stack);
        var newOwners = moves.Select(move => move.To).OfType<Service>().DistinctBy(owner => owner.Id).ToList();
        var ownersInStack = newOwners.FindAll(owner => owner.Namespace == ns && StackObjects.StackOf(owner) == stack);
        var staysInStack = ownersInStack.Count == newOwners.Count;
        var ids = moves.Select(move => move.From.Id.Value).Union(ownersInStack.Select(owner => owner.Key)).ToList();
        var ownerWait = ContinueOrBeginWait(ids, before, now);
        var isDeploying = new StackRevisions(state.In(ns), stack).Unfinished is not null;
        // The wait ends early if another stack takes a domain, or the gateway may have to free a newly published port.
        if (AwaitsOwner(moves, isDeploying) && ownerWait.IsActive(now) && staysInStack && !hasNewPorts.Value)
            return ids.Select(id => (id, ownerWait));
        return ownersInStack.Where(owner => AwaitsListeningTask(state, owner.Id))
            .Select(owner => (owner.Key, new DomainCutover(now, HasNewOwner: true)));
    }

    /// <summary>Reuses a wait that is in progress, so that further changes do not restart its timeout.</summary>
    private static DomainCutover ContinueOrBeginWait(List<string> ids, RouteTable before, DateTimeOffset now) =>
        ids.Select(id => before.Cutovers.GetValueOrDefault(id))
            .FirstOrDefault(existing => existing is { HasNewOwner: false }) ?? new(now, HasNewOwner: false);

    /// <summary>During a deployment, any route without an owner may still get one from a later request. If the client
    /// has recorded no deployment, deleting a service or replacing its route with another counts as final.</summary>
    private static bool AwaitsOwner(List<RouteMove> moves, bool isDeploying) =>
        isDeploying ? moves.Any(move => move.To is null) : moves.All(move => move is { To: null, IsFinal: false });

    /// <summary>False after the timeout, and if the clock was set back.</summary>
    private bool IsActive(DateTimeOffset now) =>
        Since <= now && now < Since + (HasNewOwner ? StartTimeout : NewOwnerTimeout);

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
            var newRoutes = service is null ? [] : GatewayOptions.RoutesOf(RouteCutovers.EffectiveSpec(state, service));
            var newNames = newRoutes.Select(GatewayOptions.NameOf).ToHashSet();
            var isFinal = service is null || !newNames.IsSubsetOf(routes.Select(GatewayOptions.NameOf));
            foreach (var route in routes.ExceptBy(newNames, GatewayOptions.NameOf))
                yield return new RouteMove(oldOwner, index.OwnerOf(route.Host, route.Path), isFinal);
        }
    }

    private static bool AwaitsListeningTask(StateSnapshot state, ServiceId id) => state.Service(id) is { } service
        && (service.Spec.Mode.IsGlobal || state.ReplicasOf(service) > 0)
        && !state.TasksOf(id).Values.Any(task => task.Status is { IsServing: true, Detected.Listening.IsEmpty: false });

    /// <summary>A route that <c>From</c> has lost, but nodes still serve. <c>To</c> is its new owner, if any.</summary>
    /// <param name="IsFinal"><c>From</c> was deleted, or has gained another route</param>
    private sealed record RouteMove(RoutedService From, Service? To, bool IsFinal);
}
