using static Orchestrator.Client.Kubernetes.Schema.FieldRule;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>The fields of a HorizontalPodAutoscaler: translated (Use), ignored (Info) or warned about (Warn).</summary>
/// <remarks>In a type, <c>!</c> means required, <c>[T]</c> a list, and <c>A|B</c> an enumeration.</remarks>
internal static class AutoscalerSchema
{
    private const string Beta = "autoscaling/v2beta1";

    public static TypeRules[] Types =>
    [
        new("HorizontalPodAutoscaler", Use("spec", "AutoscalerSpec!")),
        new("AutoscalerSpec",
            Use("scaleTargetRef", "ScaleTarget!", "a replicated workload of the same files"),
            Use("minReplicas", "int", "0 needs an Ingress"), Use("maxReplicas", "int!"),
            Use("targetCPUUtilizationPercentage", "int", "autoscaling/v1"),
            Use("metrics", "[AutoscalerMetric]", "by default 80% of the requested CPU"),
            Use("behavior", "AutoscalerBehavior")),
        new("ScaleTarget", Use("kind, name", "text!"), Info("apiVersion")),
        new("AutoscalerMetric",
            Use("type", "Resource|External|ContainerResource|Pods|Object!"),
            Use("resource", "ResourceMetric"),
            Use("external", "ExternalMetric", "one, as a query to the cluster's Prometheus"),
            Warn("containerResource", "usage is measured per pod: use the type Resource"),
            Warn("pods, object", "use the type External, or the annotation swarmnet.autoscale with rps")),
        new("ResourceMetric",
            Use("name", "cpu|memory!"), Use("target", "MetricGoal"),
            Use("targetAverageUtilization", "int", Beta), Use("targetAverageValue", "text", Beta)),
        new("ExternalMetric",
            Use("metric", "MetricIdentifier"), Use("target", "MetricGoal"),
            Use("metricName, targetValue, targetAverageValue", "text", Beta),
            Use("metricSelector", "LabelSelector", Beta)),
        new("MetricIdentifier", Use("name", "text!"), Use("selector", "LabelSelector")),
        new("MetricGoal", Use("averageUtilization", "int"), Use("averageValue, value", "text"), Info("type")),
        new("AutoscalerBehavior", Use("scaleUp, scaleDown", "AutoscalerRules")),
        new("AutoscalerRules",
            Use("stabilizationWindowSeconds", "int"), Use("selectPolicy", "Max|Min|Disabled"),
            Use("policies", "[AutoscalerRate]"), Use("tolerance", "text")),
        new("AutoscalerRate", Use("type", "Pods|Percent!"), Use("value, periodSeconds", "int!")),
    ];
}
