using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Updates a workload that an <c>apply</c> or <c>delete</c> does not name, but whose translation it changes,
/// as a new Ingress does. The difference between the two translations is applied to the live spec. Pure.</summary>
internal static class ServiceMerge
{
    /// <param name="named">the <c>Kind/name</c> of the objects that the command applies or deletes</param>
    /// <returns>null if nothing changes</returns>
    public static PlannedService? Of(
        ServiceDto live, PlannedService before, PlannedService after, IReadOnlySet<string> named)
    {
        // A job keeps its template, because a new one would run it again.
        var newSpec = IsOneTimeJob(live) ? after.Spec with { TaskTemplate = before.Spec.TaskTemplate } : after.Spec;
        // If the command applies the autoscaler, compare it with the live service instead of the stored autoscaler.
        var appliesAutoscaler = newSpec.Labels?.GetValueOrDefault(ManifestLabels.Autoscaler) is { } autoscaler
            && named.Contains(new KubeName(KubeKind.Autoscaler, autoscaler).Origin);
        var oldSpec = appliesAutoscaler ? SpecMerge.WithLabelsOf(live.Spec, before.Spec, IsAutoscaling) : before.Spec;
        // To enforce a higher MinReplicas, the spec must be sent without a replica count.
        var raisesMinReplicas = newSpec.Mode is { Replicated.Replicas: null }
            && after.MinReplicas > (before.MinReplicas ?? 0);
        if (!raisesMinReplicas && SpecMerge.AreSame(oldSpec, newSpec))
            return null;
        var merged = SpecMerge.ApplyChanges(live.Spec, oldSpec, newSpec);
        return after with { Spec = raisesMinReplicas ? merged with { Mode = newSpec.Mode } : merged };
    }

    private static bool IsOneTimeJob(ServiceDto service) =>
        service.Spec.Mode is { ReplicatedJob: not null } or { GlobalJob: not null }
        && new KubeWorkload(service).Name.Kind != KubeKind.CronJob;

    private static bool IsAutoscaling(string label) => label == ManifestLabels.Autoscaler
        || label == AutoscaleOptions.Policy.Label || label == AutoscaleOptions.Query.Label;
}
