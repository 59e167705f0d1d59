using System.Globalization;
using Orchestrator.Client.Kubernetes;
using static Orchestrator.Client.Commands.Kubernetes.KubeRow;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>An autoscaled service with the columns of a HorizontalPodAutoscaler. Pure.</summary>
internal static class AutoscalerRows
{
    public static KubeRow Of(KubeWorkload workload, AutoscalingDto scaling)
    {
        var (service, target) = (workload.Service, workload.Name);
        var declared = service.Spec.Labels?.GetValueOrDefault(ManifestLabels.Autoscaler);
        // Alias is the name in the manifest. Objects from "swarmnet apply" are shown under that name. Several stacks
        // may declare the same name, so a stack's autoscaler is shown under its service's name instead.
        var name = workload.Alias == target.Name && declared is not null ? declared : target.Name;
        return new KubeRow(new(KubeKind.Autoscaler, name), service.Id, service.CreatedAt)
        {
            Alias = declared,
            Labels = service.Spec.Labels,
            Cells =
            [
                ("REFERENCE", $"{target.Kind.Name}/{target.Name}"),
                ("TARGETS", scaling.Metrics.Count == 0 ? None : string.Join(", ", scaling.Metrics.Select(Target))),
                ("MINPODS", $"{scaling.Min}"), ("MAXPODS", $"{scaling.Max}"), ("REPLICAS", $"{scaling.Replicas}"),
            ],
            Spec = new() { ["minReplicas"] = scaling.Min, ["maxReplicas"] = scaling.Max },
            Status = new()
            {
                ["currentReplicas"] = service.ServiceStatus?.RunningTasks ?? 0, ["desiredReplicas"] = scaling.Replicas,
            },
            Problem = scaling.Metrics.Select(metric => metric.Problem).FirstOrDefault(problem => problem is not null),
        };
    }

    private static string Target(AutoscalingMetricDto metric)
    {
        return $"{metric.Name}: {(metric.Value is { } value ? Amount(value) : "<unknown>")}/{Amount(metric.Target)}";

        string Amount(double amount) => metric switch
        {
            { IsPercent: true } => amount.ToString("0", CultureInfo.InvariantCulture) + "%",
            { Name: "memory" } => Amounts.OfBytes(long.CreateSaturating(amount)),
            _ => amount.ToString("0.###", CultureInfo.InvariantCulture),
        };
    }
}
