using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>A kind of Kubernetes object, with the names that kubectl accepts for it.</summary>
/// <param name="Name">as in a manifest</param>
/// <param name="Group">empty for the core group</param>
internal sealed record KubeKind(string Name, string Group, string? Short = null)
{
    public static readonly KubeKind Pod = new("Pod", "", "po");
    public static readonly KubeKind Service = new("Service", "", "svc");
    public static readonly KubeKind Deployment = new("Deployment", "apps", "deploy");
    public static readonly KubeKind StatefulSet = new("StatefulSet", "apps", "sts");
    public static readonly KubeKind DaemonSet = new("DaemonSet", "apps", "ds");
    public static readonly KubeKind ReplicaSet = new("ReplicaSet", "apps", "rs");
    public static readonly KubeKind ReplicationController = new("ReplicationController", "", "rc");
    public static readonly KubeKind Job = new("Job", "batch");
    public static readonly KubeKind CronJob = new("CronJob", "batch", "cj");
    public static readonly KubeKind Namespace = new("Namespace", "", "ns") { IsClusterWide = true };
    public static readonly KubeKind Claim = new("PersistentVolumeClaim", "", "pvc");
    public static readonly KubeKind PersistentVolume = new("PersistentVolume", "", "pv") { IsClusterWide = true };
    public static readonly KubeKind ResourceQuota = new("ResourceQuota", "", "quota");
    public static readonly KubeKind Autoscaler = new("HorizontalPodAutoscaler", "autoscaling", "hpa");

    /// <summary>The kinds that <c>get</c> shows, in the order of <c>get all</c>.</summary>
    public static readonly ImmutableArray<KubeKind> Listed =
        [Pod, ReplicationController, Service, DaemonSet, Deployment, ReplicaSet, StatefulSet, Autoscaler, CronJob, Job];

    private const string Networking = "networking.k8s.io";
    private const string Gateways = "gateway.networking.k8s.io";
    private const string Roles = "rbac.authorization.k8s.io";

    private static readonly ImmutableArray<KubeKind> All =
    [
        .. Listed, Namespace, Claim, PersistentVolume, ResourceQuota,
        new("ConfigMap", "", "cm"), new("Secret", ""), new("ServiceAccount", "", "sa"), new("LimitRange", "", "limits"),
        new("Ingress", Networking, "ing"), new("NetworkPolicy", Networking, "netpol"),
        new("PodDisruptionBudget", "policy", "pdb"),
        new("Gateway", Gateways), new("HTTPRoute", Gateways), new("Role", Roles), new("RoleBinding", Roles),
        new("ClusterRole", Roles) { IsClusterWide = true }, new("ClusterRoleBinding", Roles) { IsClusterWide = true },
        new("IngressClass", Networking) { IsClusterWide = true },
        new("StorageClass", "storage.k8s.io", "sc") { IsClusterWide = true },
        new("PriorityClass", "scheduling.k8s.io", "pc") { IsClusterWide = true },
        new("RuntimeClass", "node.k8s.io") { IsClusterWide = true },
    ];

    /// <summary>In Kubernetes, its objects belong to no namespace.</summary>
    public bool IsClusterWide { get; private init; }

    public string Singular => Name.ToLowerInvariant();

    public string Plural => Singular switch
    {
        [.., 's'] => Singular + "es",
        [.. var stem, 'c', 'y'] => stem + "cies",
        _ => Singular + "s",
    };

    /// <summary>As kubectl prints it: <c>deployment.apps</c>.</summary>
    public string Qualified => Group.Length == 0 ? Singular : $"{Singular}.{Group}";

    public static KubeKind? Named(string name) => All.FirstOrDefault(kind => kind.Name == name);

    public static KubeKind Of(Manifest manifest) => Named(manifest.Kind)
        ?? new(manifest.Kind, manifest.ApiVersion.Split('/') is [var group, _] ? group : "");

    /// <param name="word">the singular, plural or short name, case-insensitive, optionally with its group</param>
    public static KubeKind Parse(string word)
    {
        var parts = word.ToLowerInvariant().Split('.', 2);
        return All.FirstOrDefault(kind =>
                (parts[0] == kind.Singular || parts[0] == kind.Plural || parts[0] == kind.Short)
                && (parts is [_] || parts[1] == kind.Group || parts[1] == $"v1.{kind.Group}"))
            ?? throw CliException.Usage(
                $"unknown kind of object: \"{word}\"", null,
                Suggestions.DidYouMean(parts[0], All.Select(kind => kind.Singular))
                    ?? "Name the kind before the object, as in deployment/web.");
    }
}
