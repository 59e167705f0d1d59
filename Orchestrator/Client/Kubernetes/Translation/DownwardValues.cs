using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Kubernetes' downward API: facts about the pod, as template text.</summary>
internal static class DownwardValues
{
    /// <param name="source">has a <c>fieldRef</c> or a <c>resourceFieldRef</c></param>
    /// <returns>null if there is no value, which is reported</returns>
    public static string? Of(Field source, Workload workload, Field? container, string ns)
    {
        if (source["fieldRef"].Exists)
            return OfPod(source["fieldRef"]["fieldPath"], workload, ns);
        return source["resourceFieldRef"].Exists
            ? OfResource(source["resourceFieldRef"], workload, container)
            : Reject(source, "no source is set");
    }

    private static string? OfPod(Field path, Workload workload, string ns) => path.Text!.Split('\'', '"') switch
    {
        ["metadata.name"] or ["metadata.labels[", "statefulset.kubernetes.io/pod-name", "]"] => workload.PodName,
        ["metadata.namespace"] => ns,
        ["metadata.uid"] => "{{.Task.ID}}",
        ["spec.nodeName"] => "{{.Node.Hostname}}",
        ["spec.serviceAccountName"] => TemplateText.Escape(workload.Pod["serviceAccountName"].Text ?? "default"),
        ["status.podIP" or "status.podIPs"] => "{{.Task.IP}}",
        ["status.hostIP" or "status.hostIPs"] => "{{.Node.IP}}",
        [_, "apps.kubernetes.io/pod-index" or "batch.kubernetes.io/job-completion-index", "]"] => "{{.Task.Ordinal}}",
        ["metadata.labels[", var key, "]"] => TemplateText.Escape(workload.PodLabels.GetValueOrDefault(key, "")),
        ["metadata.annotations[", var key, "]"] => TemplateText.Escape(workload.PodAnnotations[key].Text ?? ""),
        ["metadata.labels"] => Lines(workload.PodLabels),
        ["metadata.annotations"] => Lines(workload.PodAnnotations.Map),
        _ => Reject(path, $"{Excerpt.Of(path.Text)} is not a field of the downward API"),
    };

    private static string Lines(IEnumerable<KeyValuePair<string, string>> map) => TemplateText.Escape(
        string.Join('\n', map.Select(pair => $"{pair.Key}={OptionSet.JsonString(pair.Value)}")));

    private static string? OfResource(Field selector, Workload workload, Field? container)
    {
        if (selector["containerName"].Text is { } name)
            container = Array.Find(workload.Containers, candidate => candidate["name"].Text == name);
        if (container is null)
            return Reject(selector["containerName"], "expected the name of a container of the pod");
        var parts = selector["resource"].Text!.Split('.');
        if (parts is not [("limits" or "requests") and var bound, ("cpu" or "memory") and var kind])
            return Reject(selector["resource"], "expected limits.cpu, limits.memory, requests.cpu or requests.memory");
        var (request, limit) = ContainerResources.Amounts(container["resources"], kind);
        var scale = kind == "cpu" ? Quantity.Nano : 1;
        var divisor = Quantity.Of(selector["divisor"], scale) is > 0 and var given ? given : scale;
        if (bound == "limits" && limit == 0)
        {
            selector.Warn("the container has no such limit, so the value is not set");
            return null;
        }
        return Math.Ceiling((decimal)(bound == "limits" ? limit : request) / divisor)
            .ToString(CultureInfo.InvariantCulture);
    }

    private static string? Reject(Field field, string text)
    {
        field.Error(text);
        return null;
    }
}
