using static Orchestrator.Client.Kubernetes.Schema.FieldSupport;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>Every kind and field that manifests may have. Validation and the manual's tables derive from it.</summary>
internal static class KubernetesSchema
{
    public static ImmutableArray<KindRule> Kinds { get; } =
    [
        new("Deployment, ReplicaSet", Translated, "a replicated service", "apps/v1"),
        new("ReplicationController", Translated, "a replicated service", "v1"),
        new("Pod", Translated, "a service with one replica, or a job unless restartPolicy is Always", "v1"),
        new("StatefulSet", Translated, "a service with ordinal host names and a volume per replica", "apps/v1"),
        new("DaemonSet", Translated, "a global service", "apps/v1"),
        new("Job", Translated, "a replicated job", "batch/v1"),
        new("CronJob", Translated, "a scheduled job", "batch/v1", "batch/v1beta1"),
        new("Service", Translated, "a service name, and published ports", "v1"),
        new("Ingress", Translated, "domains of the backend's service", "networking.k8s.io/v1"),
        new("ConfigMap", Translated, "one config per key", "v1"),
        new("Secret", Translated, "one secret per key", "v1"),
        new("PersistentVolumeClaim", Translated, "a named volume, unless a PersistentVolume matches", "v1"),
        new("PersistentVolume", Translated, "the bind mount or NFS volume of its claim", "v1"),
        new("RuntimeClass", Translated, "the runtime of the pods that name it", "node.k8s.io/v1"),
        new("Namespace", Translated, "a namespace", "v1"),
        new("ResourceQuota", Translated, "the quota of the namespace", "v1"),
        new("PodDisruptionBudget", Translated, "swarmnet.max-unavailable", "policy/v1", "policy/v1beta1"),
        new("NetworkPolicy", Translated, "swarmnet.allow-from", "networking.k8s.io/v1"),
        new("HorizontalPodAutoscaler", Translated, "swarmnet.autoscale",
            "autoscaling/v2", "autoscaling/v1", "autoscaling/v2beta2", "autoscaling/v2beta1"),
        new("VerticalPodAutoscaler", Warned, "swarmnet service recommend proposes requests and limits"),
        new("ServiceAccount, Role, RoleBinding, ClusterRole, ClusterRoleBinding", Warned,
            "there is no Kubernetes API for pods to call"),
        new("StorageClass", Warned, "every claim is a local volume"),
        new("IngressClass", Warned, "the built-in gateway serves every Ingress"),
        new("PriorityClass", Warned, "use the annotation swarmnet.priority on the workload"),
        new("LimitRange", Warned, "set resources on each container"),
        new("ServiceMonitor, PodMonitor, PrometheusRule", Warned, "there is no Prometheus operator"),
        new("Certificate, Issuer, ClusterIssuer", Warned, "the gateway obtains the certificates of its domains"),
        new("Gateway, GatewayClass, HTTPRoute, GRPCRoute", Refused, "the Gateway API is not supported; use an Ingress"),
        new("Endpoints, EndpointSlice", Refused, "a Service needs a selector or the type ExternalName"),
        new("CustomResourceDefinition, APIService, MutatingWebhookConfiguration, ValidatingWebhookConfiguration",
            Refused, "there is no Kubernetes API to extend"),
        new("Kustomization", Refused, "pipe the output of kustomize build into the command"),
    ];

    public static ImmutableArray<TypeRules> Types { get; } =
        [.. WorkloadSchema.Types, .. PodSchema.Types, .. ResourceSchema.Types, .. AutoscalerSchema.Types];

    public static IReadOnlyDictionary<string, KindRule> KindsByName { get; } = Kinds
        .SelectMany(rule => rule.Name.Split(", ").Select(kind => KeyValuePair.Create(kind, rule)))
        .ToDictionary(StringComparer.Ordinal);

    public static IReadOnlyDictionary<string, TypeRules> TypesByName { get; } = Types.ToDictionary(type => type.Name);
}
