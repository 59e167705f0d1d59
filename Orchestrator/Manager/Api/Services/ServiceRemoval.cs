using Orchestrator.Control.Jobs;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

internal static class ServiceRemoval
{
    /// <param name="name">a name, an id or a prefix of an id</param>
    /// <exception cref="ApiException">the service is missing, is restoring a dump or authenticates routes, or its stack
    /// is removed while a detached command runs</exception>
    public static ImmutableArray<Change> Of(StateSnapshot state, string name, DateTimeOffset now)
    {
        var service = Lookups.Service(state, name);
        foreach (var task in state.TasksOf(service.Id).Values)
            if (VolumeLocks.DumpTargetOf(state, task) is { } copy)
                throw ApiException.Conflict(
                    $"{VolumeLocks.ReasonOf(copy)}, and removing service {service.Spec.Name} could leave partial data: "
                    + "wait, or cancel the restore with swarmnet volume backup --cancel "
                    + EngineNames.Arguments(copy.Name), ErrorCodes.InUse);
        // The command would lose the stack's other services, and keep its networks and secrets from being removed.
        if (IsStackRemoval(service, name, service) && FeatureIndex.OneOffsOf(state, service.Id)
            .FirstOrDefault(job => DetachedJobs.IsDetached(job.Spec) && !DetachedJobs.HasFinished(job)) is { } running)
            throw ApiException.Conflict(
                $"a detached command of service {service.Spec.Name} has not ended: wait, or stop it with swarmnet "
                + $"service rm {running.Spec.Name}{Namespaces.Flag(running.Namespace)}", ErrorCodes.InUse);
        var names = new InUse(state).ServicesOf(service).Where(user => !IsStackRemoval(service, name, user))
            .Select(user => user.Namespace == service.Namespace ? user.Spec.Name : "services of other namespaces")
            .Distinct().Order(StringComparer.Ordinal).ToArray();
        if (names.Length > 0)
            throw ApiException.Conflict(
                $"service {service.Spec.Name} authenticates the requests of {string.Join(", ", names)}, which would "
                + "then fail: first remove those services, or change their --domain-forward-auth", ErrorCodes.InUse);
        return
        [
            .. UpdateGate.PauseDependentsOf(state, service, now), .. RemovalOrder.RemovalChanges(state, service, now),
            .. FinishedServices.MarkInHistory(state, [service]),
            // These jobs only hold results, but would keep the service's networks and secrets in use.
            .. FeatureIndex.OneOffsOf(state, service.Id).Where(DetachedJobs.HasFinished).Select(Change.Delete),
        ];
    }

    public static IEnumerable<BrokenReference> BrokenDependents(StateSnapshot state, string name)
    {
        var service = Lookups.Service(state, name);
        return BrokenReferences.Of(state, [Change.Delete(service)])
            .Where(one => !IsStackRemoval(service, name, one.Dependent));
    }

    /// <summary>Detects <c>stack rm</c>: every client removes a stack's services by full ID, in name order.</summary>
    private static bool IsStackRemoval(Service service, string name, Service other) =>
        name == service.Key && StackObjects.StackOf(service) is { } stack
        && other.Namespace == service.Namespace && StackObjects.StackOf(other) == stack;
}
