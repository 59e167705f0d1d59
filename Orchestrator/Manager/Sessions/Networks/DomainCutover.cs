using Orchestrator.Control.Gateway;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

internal enum DomainCutoverPhase
{
    /// <summary>A route has lost its owner, and nodes keep serving the old routes. The stack's old and new owners are
    /// all in this phase, so that swapped domains change together.</summary>
    AwaitingOwner,

    /// <summary>For a new owner only: the proxies hold its requests until one of its tasks listens.</summary>
    AwaitingTask,
}

/// <summary>Avoids downtime while a gateway domain moves between two services of a stack in several steps. Docker's
/// client needs several API calls for that, and a deployment may have to remove the old owner first. Deployments that
/// move a domain in one step use <see cref="RouteCutovers"/> instead.</summary>
/// <remarks>For example, one call removes a.test from the service "old", which then awaits an owner and keeps serving.
/// The next call creates the service "new" with a.test. That ends the cutover of "old", and "new" awaits its task.
/// This record is the phase of one service. A route's owner is the service whose spec has it.</remarks>
internal sealed record DomainCutover(DomainCutoverPhase Phase, DateTimeOffset Since)
{
    public static readonly TimeSpan NewOwnerTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan TaskTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The cutovers of the next route table, by service ID.</summary>
    /// <param name="changed">IDs of the changed services, and of all services in <c>before.Cutovers</c></param>
    public static SortedMap<DomainCutover> After(
        RouteTable before, IReadOnlyCollection<string> changed, StateSnapshot state, DateTimeOffset now)
    {
        var next = SortedMap<DomainCutover>.Empty.ToBuilder();
        // AwaitingOwner is not carried over: nodes still serve the old routes, so the same moves are found again.
        foreach (var (id, cutover) in before.Cutovers)
            if (cutover.Phase == DomainCutoverPhase.AwaitingTask && cutover.IsActive(now) && AwaitsTask(state, new(id)))
                next[id] = cutover;

        var stacks = StackRouteMoves.Find(before, changed, state);
        // The gateway keeps its ports while it serves the old routes, and a newly published port may be one of them.
        var hasNewPort = stacks.Count > 0 && changed.Any(id => PublishesNewPort(new(id), before.State, state));
        foreach (var moves in stacks)
        {
            var wait = ContinueOrBeginWait(moves.ServiceIds, before, now);
            if (moves.ExpectsNewOwner() && wait.IsActive(now) && !hasNewPort)
                foreach (var id in moves.ServiceIds)
                    next[id] = wait;
            else
                foreach (var owner in moves.NewOwners.Where(owner => AwaitsTask(state, owner.Id)))
                    next[owner.Key] = new(DomainCutoverPhase.AwaitingTask, now);
        }
        return next.ToImmutable();
    }

    /// <summary>Reuses a wait for an owner that is in progress, so that changes do not restart its timeout.</summary>
    private static DomainCutover ContinueOrBeginWait(IEnumerable<string> ids, RouteTable before, DateTimeOffset now) =>
        ids.Select(id => before.Cutovers.GetValueOrDefault(id))
            .FirstOrDefault(cutover => cutover?.Phase == DomainCutoverPhase.AwaitingOwner)
        ?? new(DomainCutoverPhase.AwaitingOwner, now);

    /// <summary>False after the timeout, and if the clock was set back.</summary>
    private bool IsActive(DateTimeOffset now) =>
        Since <= now && now < Since + (Phase == DomainCutoverPhase.AwaitingOwner ? NewOwnerTimeout : TaskTimeout);

    private static bool PublishesNewPort(ServiceId id, StateSnapshot before, StateSnapshot after) =>
        (after.Service(id)?.IngressPorts ?? []).Except(before.Service(id)?.IngressPorts ?? []).Any();

    /// <summary>The service should have tasks, but none of them listens yet.</summary>
    private static bool AwaitsTask(StateSnapshot state, ServiceId id) => state.Service(id) is { } service
        && (service.Spec.Mode.IsGlobal || state.ReplicasOf(service) > 0)
        && !state.TasksOf(id).Values.Any(task => task.Status is { IsServing: true, Detected.Listening.IsEmpty: false });
}
