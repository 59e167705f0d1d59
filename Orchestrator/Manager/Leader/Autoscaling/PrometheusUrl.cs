using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Leader.Autoscaling;

internal static class PrometheusUrl
{
    private const int MaxLength = 4096;

    /// <returns>null unless a valid URL is set</returns>
    public static Uri? Of(ClusterSpec? spec) =>
        spec?.Labels.GetValueOrDefault(PrometheusLabels.Url) is { Length: <= MaxLength } text
        && Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
            ? url
            : null;
}
