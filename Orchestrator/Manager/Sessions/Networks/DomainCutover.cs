using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Avoids downtime while a gateway domain moves between two services of a stack in several steps. Docker's
/// client and clients before version 0.5 need several API calls for that, and a deployment may have to remove the old
/// owner first. Deployments that move a domain in one step use <see cref="RouteCutovers"/> instead.</summary>
/// <remarks>A move has two phases, each with a timeout. This record says which phase one service is in.
/// 1. A domain has no owner yet, so nodes keep serving the old routes. The stack's old and new owners are all in this
///    phase, so that swapped domains change together.
/// 2. <c>HasNewOwner</c>: nodes queue HTTP requests until a task listens. Only new owners are in this phase.</remarks>
internal sealed record DomainCutover(DateTimeOffset Since, bool HasNewOwner)
{
    public static readonly TimeSpan NewOwnerTimeout = TimeSpan.FromSeconds(5); // phase 1: the wait for a new owner

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1); // phase 2: the wait for its task

    /// <summary>The cutovers of the next route table, by service ID.</summary>
    /// <param name="changed">IDs of the changed services, and of all services in <c>before.Cutovers</c></param>
    public static SortedMap<DomainCutover> After(
        RouteTable before, IReadOnlyCollection<string> changed, StateSnapshot state, DateTimeOffset now)
    {
        var next = SortedMap<DomainCutover>.Empty.ToBuilder();
        foreach (var (id, cutover) in before.Cutovers) // carry over phase 2
            if (cutover.HasNewOwner && cutover.IsActive(now) && AwaitsListeningTask(state, new ServiceId(id)))
                next[id] = cutover;
        var hasNewPorts = new Lazy<bool>(() => changed.Any(id => PublishesNewPort(new ServiceId(id))));
        // Phase 1 needs no carrying over: nodes still serve the old routes, so MovesOf finds the same moves again.
        foreach (var moves in MovesOf(before, changed, state).GroupBy(move => (move.From.Namespace, move.From.Stack)))
            foreach (var (id, cutover) in CutoversInStack([.. moves], before, state, now, hasNewPorts))
                next[id] = cutover;
        return next.ToImmutable();

        bool PublishesNewPort(ServiceId id) =>
            (state.Service(id)?.IngressPorts ?? []).Except(before.State.Service(id)?.IngressPorts ?? []).Any();
    }

    /// <summary>Puts the services in phase 1 if it applies, or else the starting new owners in phase 2.</summary>
    private static IEnumerable<(string Id, DomainCutover Cutover)> CutoversInStack(
        List<RouteMove> moves, RouteTable before, StateSnapshot state, DateTimeOffset now, Lazy<bool> hasNewPorts)
    {
        var (ns, stack) = (moves[0].From.Namespace, moves[0].From.Stack);
        var newOwners = moves.Select(move => move.To).OfType<Service>().DistinctBy(owner => owner.Id).ToList();
        var ownersInStack = newOwners.FindAll(owner => owner.Namespace == ns && StackObjects.StackOf(owner) == stack);
        var staysInStack = ownersInStack.Count == newOwners.Count;
        var ids = moves.Select(move => move.From.Id.Value).Union(ownersInStack.Select(owner => owner.Key)).ToList();
        var phase1 = ContinueOrBeginPhase1(ids, before, now);
        var isDeploying = new StackRevisions(state.In(ns), stack).Unfinished is not null;
        // A newly published port ends phase 1, because the gateway may be holding that port for the old routes.
        if (ExpectsNewOwner(moves, isDeploying) && phase1.IsActive(now) && staysInStack && !hasNewPorts.Value)
            return ids.Select(id => (id, phase1));
        return ownersInStack.Where(owner => AwaitsListeningTask(state, owner.Id))
            .Select(owner => (owner.Key, new DomainCutover(now, HasNewOwner: true)));
    }

    /// <summary>Reuses a phase 1 that is in progress, so that further changes do not restart its timeout.</summary>
    private static DomainCutover ContinueOrBeginPhase1(List<string> ids, RouteTable before, DateTimeOffset now) =>
        ids.Select(id => before.Cutovers.GetValueOrDefault(id))
            .FirstOrDefault(existing => existing is { HasNewOwner: false }) ?? new(now, HasNewOwner: false);

    /// <summary>Whether a later API call is likely to give an orphaned route its new owner.</summary>
    private static bool ExpectsNewOwner(List<RouteMove> moves, bool isDeploying)
    {
        if (isDeploying)
            return moves.Any(move => move.To is null);
        // Docker's client does not announce its deployments, so guess from the change. Only dropping routes looks like
        // the first half of a move. Deleting the service or giving it another route looks like a complete change.
        return moves.All(move => move is { To: null, IsOwnerDeletedOrRerouted: false });
    }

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
            var isDeletedOrRerouted = service is null || !newNames.IsSubsetOf(routes.Select(GatewayOptions.NameOf));
            foreach (var route in routes.ExceptBy(newNames, GatewayOptions.NameOf))
                yield return new RouteMove(oldOwner, index.OwnerOf(route.Host, route.Path), isDeletedOrRerouted);
        }
    }

    private static bool AwaitsListeningTask(StateSnapshot state, ServiceId id) => state.Service(id) is { } service
        && (service.Spec.Mode.IsGlobal || state.ReplicasOf(service) > 0)
        && !state.TasksOf(id).Values.Any(task => task.Status is { IsServing: true, Detected.Listening.IsEmpty: false });

    /// <summary>A route that <c>From</c> has lost, but nodes still serve. <c>To</c> is its new owner, if any.</summary>
    /// <param name="IsOwnerDeletedOrRerouted"><c>From</c> was deleted, or has gained another route</param>
    private sealed record RouteMove(RoutedService From, Service? To, bool IsOwnerDeletedOrRerouted);
}
