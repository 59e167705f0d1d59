namespace Orchestrator.Core.Names;

/// <summary>Labels of services from Kubernetes manifests, by which the managers apply Kubernetes' rules.</summary>
public static class WorkloadLabels
{
    /// <summary><c>Kind/name</c> of the workload.</summary>
    public const string Origin = "com.swarmnet.manifest";

    /// <summary>Present on a job with an <c>emptyDir</c> and the restart policy <c>OnFailure</c>.</summary>
    public const string RestartsOnFailure = "com.swarmnet.manifest.restarts-on-failure";

    /// <summary>A pod's further <c>containers</c>, separated by commas. Unlike native sidecars, they get the stop
    /// signal together with the main container.</summary>
    public const string Peers = "com.swarmnet.manifest.peers";

    /// <summary>The event for which a Helm hook runs, such as <c>pre-install</c>.</summary>
    public const string Hook = "com.swarmnet.manifest.hook";

    /// <summary>On every service of a chart until its first upgrade: the digest of the installed files.</summary>
    public const string Install = "com.swarmnet.manifest.install";

    /// <summary>The secrets of <c>imagePullSecrets</c>, separated by commas.</summary>
    public const string PullSecrets = "com.swarmnet.manifest.pull-secrets";
}
