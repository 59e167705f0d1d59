using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>A stack's service with one replica resolves in DNS like a container under Docker Compose. Pure.</summary>
internal static class SingleReplicas
{
    /// <summary>False for workloads from Kubernetes manifests, which follow Kubernetes' rules.</summary>
    public static bool IsSingle(StateSnapshot state, Service service) => service.Spec.Mode.Kind == ModeKind.Replicated
        && state.ReplicasOf(service) <= 1 && service.Spec.Labels.ContainsKey(StackLabels.Namespace)
        && !service.Spec.Labels.ContainsKey(WorkloadLabels.Origin);

    /// <summary>The task that DNS returns while no task is ready: members of a clustered application may become healthy
    /// only after their peers have reached them. Null if the service has a readiness probe, which must withhold
    /// traffic, unless it publishes tasks that are not ready.</summary>
    public static TaskId? StartingTaskOf(StateSnapshot state, Service service)
    {
        if (!IsSingle(state, service)
            || (ProbeOptions.DelaysReadiness(service.Spec.Labels) && !ServiceOptions.PublishNotReady.Of(service.Spec)))
            return null;
        return state.TasksOf(service.Id).Values.Where(IsStarting).MaxBy(task => task.Meta.CreatedAt)?.Id;
    }

    /// <summary>Also true while the task's container starts again after a backup.</summary>
    public static bool IsStarting(ServiceTask task) => TaskRouting.ShouldRun(task)
        && task is { IsIsolated: false, Suspension: null, Status.CurrentState: < TaskState.Running };
}
