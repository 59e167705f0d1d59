using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Updates a workload that an <c>apply</c> or <c>delete</c> affects without naming it. For example, a new
/// Ingress adds a domain to a Deployment's service. This is a three-way merge: the service is planned from the
/// manifests before and after the command, and only the difference is applied to the live spec. Pure.</summary>
internal static class ServiceMerge
{
    /// <param name="named">the <c>Kind/name</c> of the objects that the command applies or deletes</param>
    /// <returns>null if nothing changes</returns>
    public static PlannedService? Of(
        ServiceDto live, PlannedService before, PlannedService after, IReadOnlySet<string> named)
    {
        var (oldSpec, newSpec) = (before.Spec, after.Spec);
        // A job keeps its template, because a new one would run it again.
        if (IsOneTimeJob(live))
            newSpec = newSpec with { TaskTemplate = oldSpec.TaskTemplate };
        // Applying an unchanged autoscaler must undo "service update --autoscale off", so the live settings count.
        if (newSpec.Labels?.GetValueOrDefault(ManifestLabels.Autoscaler) is { } autoscaler
            && named.Contains(new KubeName(KubeKind.Autoscaler, autoscaler).Origin))
            oldSpec = SpecMerge.WithLabelsOf(live.Spec, oldSpec, IsAutoscaling);

        // MinReplicas raises the replica count only if the spec is sent without one, so the live count is not merged.
        var raisesMinReplicas = newSpec.Mode is { Replicated.Replicas: null }
            && after.MinReplicas > (before.MinReplicas ?? 0);
        if (!raisesMinReplicas && SpecMerge.AreSame(oldSpec, newSpec))
            return null;
        var merged = SpecMerge.ApplyChanges(live.Spec, oldSpec, newSpec);
        return after with { Spec = raisesMinReplicas ? merged with { Mode = newSpec.Mode } : merged };
    }

    private static bool IsOneTimeJob(ServiceDto service) =>
        service.Spec.IsJob() && new KubeWorkload(service).Name.Kind != KubeKind.CronJob;

    private static bool IsAutoscaling(string label) => label == ManifestLabels.Autoscaler
        || label == AutoscaleOptions.Policy.Label || label == AutoscaleOptions.Query.Label;
}
