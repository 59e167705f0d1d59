namespace Orchestrator.Core.Names;

/// <summary>The cluster's labels for the server that runs autoscaling queries.</summary>
public static class PrometheusLabels
{
    public const string Url = "swarmnet.prometheus.url";

    /// <summary>Write-only: a request may carry it, and no response does.</summary>
    public const string Credentials = "swarmnet.prometheus.credentials";
}
