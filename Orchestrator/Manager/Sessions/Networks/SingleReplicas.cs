using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>A stack's service with one replica has the names of a container under Docker Compose. Pure.</summary>
internal static class SingleReplicas
{
    /// <summary>The workloads of manifests keep the rules of Kubernetes.</summary>
    public static bool IsSingle(StateSnapshot state, Service service) => service.Spec.Mode.Kind == ModeKind.Replicated
        && state.ReplicasOf(service) <= 1 && service.Spec.Labels.ContainsKey(StackLabels.Namespace)
        && !service.Spec.Labels.ContainsKey(WorkloadLabels.Origin);

    /// <summary>
    /// For a service without a serving task. Members of a cluster may pass their health checks only after their peers
    /// have reached them. A readiness probe asks for the opposite.
    /// </summary>
    public static TaskId? StartingTaskOf(StateSnapshot state, Service service)
    {
        if (!IsSingle(state, service) || ProbeOptions.DelaysReadiness(service.Spec.Labels))
            return null;
        return state.TasksOf(service.Id).Values.Where(IsStarting).MaxBy(task => task.Meta.CreatedAt)?.Id;
    }

    /// <summary>Also when its container starts again after a backup.</summary>
    public static bool IsStarting(ServiceTask task) => ServiceRoutes.IsWanted(task)
        && task is { IsIsolated: false, Suspension: null, Status.CurrentState: < TaskState.Running };
}
