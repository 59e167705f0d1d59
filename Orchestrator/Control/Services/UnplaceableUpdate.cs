using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>An unfinished update or rollback of a global service to a spec that no available node can run. A global
/// service cannot be scaled to 0, so users stop it with a constraint that no node meets. Pure.</summary>
/// <param name="Reason">names a node that only the old spec allows, and what that node lacks</param>
/// <param name="StopsService">if false, the old tasks keep running, and the update fails at its deadline</param>
public sealed record UnplaceableUpdate(string Reason, bool StopsService)
{
    public const string StopAdvice = "To stop all its tasks, update it with --update-failure-action continue "
        + "(update_config.failure_action in a Compose file)";

    /// <returns>null if a node can run the new spec, or if no node could run the old one either</returns>
    public static UnplaceableUpdate? Of(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.Kind != ModeKind.Global || !service.UpdateChangesTemplate())
            return null;
        var update = service.UpdateStatus!;
        var isUnfinished = update.IsInProgress || update.IsPaused;
        if (!isUnfinished || state.Revision(service.Id, update.From!.Value)?.Spec is not { } oldSpec)
            return null;
        var oldNode = state.Nodes.Values.FirstOrDefault( // a node that only the old spec allows
            node => !NodeEligibility.Allows(node, service.Spec) && GlobalTasks.IsEligible(node, oldSpec));
        if (oldNode is null || GlobalTasks.HasEligibleNode(state, service.Id, service.Spec))
            return null;
        var rejection = NodeEligibility.RejectionOf(oldNode, service.Spec);
        return new($"no available node meets the new constraints: {rejection}", MayStopService(state, service));
    }

    /// <summary>Refuses only the write that introduces the constraint, and not a later secret rotation.</summary>
    /// <param name="next">the service as it would be stored</param>
    /// <returns>why the write must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, Service next)
    {
        if (Of(state, next) is not { StopsService: false } update || state.Service(next.Id) is not { } old)
            return null;
        if (ExcludesAllNodes(state, old.Spec) || !ExcludesAllNodes(state, next.Spec))
            return null;
        return $"global service {next.Spec.Name} has a disruption budget or an automatic rollback, and "
            + $"{update.Reason}. {StopAdvice}";
    }

    /// <summary>Whether an update may stop tasks although no available node can run the service afterwards. An
    /// unavailable node or an image for another platform shows no intent to stop the service.</summary>
    internal static bool MayStopService(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (UpdateContext.PolicyOf(service).FailureAction == FailureAction.Continue)
            return true;
        if (service.UpdateStatus is { IsPaused: true } || !ExcludesAllNodes(state, spec))
            return false;
        return spec.Update?.FailureAction switch
        {
            FailureAction.Continue => true, // a rollback to a revision that stopped the service
            FailureAction.Rollback => false,
            _ => !DisruptionCheck.HasBudget(spec),
        };
    }

    private static bool ExcludesAllNodes(StateSnapshot state, ServiceSpec spec) =>
        !state.Nodes.Values.Any(node => NodeEligibility.MeetsConstraints(node, spec));
}
