using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions;

/// <summary>Like the kubelet, restarts a pod's main container in place, to keep emptyDir data and sidecars.</summary>
internal static class InPlaceRestarts
{
    /// <returns>the <see cref="Assignment.InPlaceRestart"/>; a null attempt limit means unlimited</returns>
    public static RestartPolicy? PolicyOf(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId)?.Spec is not { } spec
            || !spec.Labels.ContainsKey(WorkloadLabels.Origin) // not from a Kubernetes manifest
            || !HasMoreToKeep(state.SpecOf(task).Template))
            return null;
        // A manifest cannot have such a policy: it was set on the service, and only the managers enforce it.
        if (spec.Template.Restart is { Condition: RestartCondition.None } or { MaxAttempts: > 0 })
            return null;
        var isJob = task.Run != 0;
        if (!isJob)
            return new RestartPolicy { Condition = spec.Template.Restart?.Condition };
        return spec.Labels.ContainsKey(WorkloadLabels.RestartsOnFailure)
            ? new RestartPolicy
            {
                Condition = RestartCondition.OnFailure, MaxAttempts = (ulong?)ServiceOptions.BackoffLimit.Of(spec),
            }
            : null;
    }

    private static bool HasMoreToKeep(TaskTemplate template) => template.AllMounts().Any(PodFeatures.IsScratch)
        || template.PodContainers().Any(container => container.Kind == PodContainerKind.Sidecar);
}
