using Orchestrator.Core.Names;
using Orchestrator.Manager.Leader.Autoscaling;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>The cluster's Prometheus server. Managers connect to it, so only a cluster update can set it.</summary>
internal static class PrometheusSettings
{
    private const int MaxLength = 4096;

    /// <summary>Moves the credentials out of the labels, which every user may read.</summary>
    /// <exception cref="ApiException">a value is invalid</exception>
    public static ClusterSpec Read(ClusterSpec next, ClusterSpec current)
    {
        var url = next.Labels.GetValueOrDefault(PrometheusLabels.Url);
        var isSame = url == current.Labels.GetValueOrDefault(PrometheusLabels.Url);
        if (url is not null && !isSame && PrometheusUrl.Of(next) is null)
            throw ApiException.Bad($"label {PrometheusLabels.Url}: use an http or https URL without credentials or "
                + "a query, such as http://prometheus.example.com:9090");
        // Stored credentials are dropped when the URL changes, so that they are never sent to another server.
        var credentials = next.Labels.GetValueOrDefault(PrometheusLabels.Credentials)
            ?? (isSame ? current.PrometheusCredentials : "");
        if (credentials.Length > 0 && url is null)
            throw ApiException.Bad($"label {PrometheusLabels.Credentials}: set the server too, with --prometheus-url");
        if (credentials.Length > MaxLength || credentials.Any(char.IsControl)
            || (!credentials.Contains(':') && credentials.Any(c => c is <= ' ' or > '~')))
            throw ApiException.Bad($"label {PrometheusLabels.Credentials}: expected one line with USER:PASSWORD or "
                + $"a bearer token, of at most {MaxLength} characters");
        return next with
        {
            Labels = next.Labels.Remove(PrometheusLabels.Credentials), PrometheusCredentials = credentials,
        };
    }
}
