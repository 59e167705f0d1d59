using static Orchestrator.Client.Kubernetes.Schema.FieldRule;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>The fields of the kinds that run no pods.</summary>
internal static class ResourceSchema
{
    private static readonly FieldRule Stored =
        Use(Manifest.StoredKeys, "[text]", "written by swarmnet apply in place of the data");

    private static readonly FieldRule Immutable = Warn("immutable", "a deployment can change the data");
    private static readonly FieldRule VolumeMode = Refuse("volumeMode", "volumes are directories", "Filesystem");

    public static TypeRules[] Types => [.. Networking, .. Storage, .. Policies];

    private static TypeRules[] Networking =>
    [
        new("Service", Use("spec", "ServiceSpec!")),
        new("ServiceSpec",
            Use("type", "ClusterIP|NodePort|LoadBalancer|ExternalName", "LoadBalancer publishes port on every node"),
            Use("selector", "map", "selects workloads of the same files"),
            Use("ports", "[ServicePort]"),
            Use("clusterIP", "text", "None gives a headless name; a fixed address gets a warning"),
            Use("externalName", "text", "a CNAME"),
            Use("publishNotReadyAddresses", "bool"),
            Use("sessionAffinity", "None|ClientIP", "balancing by source address"),
            Info("clusterIPs, ipFamilies, allocateLoadBalancerNodePorts, healthCheckNodePort"),
            Warn("sessionAffinityConfig", "a client stays with its task without a timeout"),
            Warn("ipFamilyPolicy", "the network decides on IPv6", unless: "SingleStack"),
            Warn("externalTrafficPolicy, internalTrafficPolicy", "every node balances over all tasks", "Cluster"),
            Warn("trafficDistribution", "every node balances over all tasks"),
            Warn("externalIPs, loadBalancerIP, loadBalancerClass", "ports are published on the nodes' addresses"),
            Refuse("loadBalancerSourceRanges", "a published port accepts every client; use the host firewall")),
        new("ServicePort",
            Use("port", "int!"), Use("name, targetPort", "text"), Use("protocol", "TCP|UDP|SCTP"),
            Use("nodePort", "int", "published on every node"), Info("appProtocol")),
        new("Ingress", Use("spec", "IngressSpec!")),
        new("IngressSpec",
            Use("rules", "[IngressRule]"), Use("defaultBackend", "IngressBackend", "the domain *"),
            Use("tls", "[IngressTLS]", "without it, the hosts are served over plain HTTP"),
            Use("ingressClassName", "text", "the gateway serves every class; an internal one needs allowed clients")),
        new("IngressRule", Use("host", "text", "without it, the domain *"), Use("http", "IngressPaths")),
        new("IngressPaths", Use("paths", "[IngressPath]!")),
        new("IngressPath",
            Use("path", "text", "a prefix; no regular expression, except /PREFIX(/|$)(.*) with rewrite-target"),
            Use("pathType", "Prefix|Exact|ImplementationSpecific", "Exact is served as a prefix, with a warning"),
            Use("backend", "IngressBackend!")),
        new("IngressBackend", Use("service", "IngressService!"), Refuse("resource", "use a Service")),
        new("IngressService", Use("name", "text!", "must select one workload"), Use("port", "IngressPort!")),
        new("IngressPort", Use("number", "int"), Use("name", "text")),
        new("IngressTLS",
            Use("hosts", "[text]"), Use("secretName", "text", "if it is not defined, the gateway gets a certificate")),
    ];

    private static TypeRules[] Storage =>
    [
        new("ConfigMap", Use("data, binaryData", "map"), Stored, Immutable),
        new("Secret", Use("data, stringData", "map"), Stored, Immutable, Info("type")),
        new("PersistentVolumeClaim", Use("spec", "ClaimSpec!")),
        new("ClaimSpec",
            Use("accessModes", "[ReadWriteOnce|ReadOnlyMany|ReadWriteMany|ReadWriteOncePod]",
                "all users of a named volume run on its node; ReadWriteOncePod sets swarmnet.single-writer"),
            Use("volumeName, storageClassName", "text", "choose a PersistentVolume"),
            Use("selector", "LabelSelector", "chooses a PersistentVolume"),
            Warn("resources", "the size of a volume is not limited or reserved"),
            Warn("volumeAttributesClassName", "volumes have no classes"),
            VolumeMode,
            Refuse("dataSource, dataSourceRef", "use swarmnet volume restore")),
        new("PersistentVolume", Use("spec", "PersistentVolumeSpec!")),
        new("PersistentVolumeSpec",
            Use("hostPath", "HostPath", "a bind mount"), Use("local", "LocalVolume", "a bind mount"),
            Use("nfs", "NFS", "a volume with NFS options"), Use("mountOptions", "[text]", "for NFS"),
            Use("nodeAffinity", "VolumeAffinity", "constraints of the workloads that mount it"),
            Use("storageClassName", "text"), Use("claimRef", "ClaimReference"),
            Info("capacity, accessModes"),
            Warn("persistentVolumeReclaimPolicy", "the data is never deleted", unless: "Retain"),
            VolumeMode,
            Refuse("awsElasticBlockStore, azureDisk, azureFile, cephfs, cinder, csi, fc, flexVolume, "
                + "gcePersistentDisk, glusterfs, iscsi, portworxVolume, rbd, vsphereVolume",
                "remove the PersistentVolume to get a local volume, or use nfs or hostPath")),
        new("LocalVolume", Use("path", "text!"), Info("fsType")),
        new("VolumeAffinity", Use("required", "NodeSelector")),
        new("ClaimReference", Use("name, namespace", "text"), Info("apiVersion, kind, uid, resourceVersion")),
    ];

    private static TypeRules[] Policies =>
    [
        new("Namespace", Info("spec")),
        new("RuntimeClass",
            Use("handler", "text!", "a runtime of the nodes' Docker engines"),
            Warn("overhead", "only the containers' requests are reserved"),
            Refuse("scheduling", "tasks run on the nodes that have the runtime; use nodeSelector in the pod")),
        new("ResourceQuota", Use("spec", "QuotaSpec!")),
        new("QuotaSpec",
            Use("hard", "map", "CPU, memory, pods and services.nodeports; the others get a warning"),
            Refuse("scopes, scopeSelector", "a quota applies to the whole namespace")),
        new("PodDisruptionBudget", Use("spec", "BudgetSpec!")),
        new("BudgetSpec",
            Use("selector", "LabelSelector"), Use("minAvailable, maxUnavailable", "text", "applied to each workload"),
            Info("unhealthyPodEvictionPolicy")),
        new("NetworkPolicy", Use("spec", "NetworkPolicySpec!")),
        new("NetworkPolicySpec",
            Use("podSelector", "LabelSelector", "selects workloads of the same files"),
            Use("policyTypes", "[Ingress|Egress]"),
            Use("ingress", "[PolicyIngress]"),
            Use("egress", "[PolicyEgress]", "refused unless a rule allows everything")),
        new("PolicyIngress", Use("from", "[PolicyPeer]"), Use("ports", "[PolicyPort]")),
        new("PolicyEgress", Use("to", "[PolicyPeer]"), Use("ports", "[PolicyPort]")),
        new("PolicyPeer",
            Use("podSelector, namespaceSelector", "LabelSelector"),
            Use("ipBlock", "IPBlock", "only 0.0.0.0/0 and ::/0 allow anything")),
        new("IPBlock", Use("cidr", "text!"), Use("except", "[text]")),
        new("PolicyPort",
            Use("port", "text", "allowed for TCP, UDP and SCTP alike"), Use("endPort", "int"),
            Use("protocol", "TCP|UDP|SCTP")),
    ];
}
