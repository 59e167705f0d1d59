namespace Orchestrator.Core.Names;

/// <summary>The labels of the configs in which <c>swarmnet apply</c> stores Kubernetes objects.</summary>
public static class AppliedLabels
{
    /// <summary><c>Kind/name</c> of the stored object.</summary>
    public const string Origin = "com.swarmnet.applied";

    /// <summary>The kinds that have containers.</summary>
    public static readonly ImmutableArray<string> WorkloadKinds =
        ["StatefulSet", "Deployment", "DaemonSet", "ReplicaSet", "ReplicationController", "Pod", "CronJob", "Job"];
}
