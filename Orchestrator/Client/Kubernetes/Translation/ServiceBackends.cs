using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Resolves the selector of a Service, which may use the labels that Kubernetes' controllers add.</summary>
internal static class ServiceBackends
{
    private const string PodName = "statefulset.kubernetes.io/pod-name";
    private const string PodIndex = "apps.kubernetes.io/pod-index";

    /// <returns>null unless the selector names one pod of a StatefulSet</returns>
    public static int? OrdinalOf(Field selector)
    {
        var text = selector[PodIndex].Text ?? selector[PodName].Text?.Split('-')[^1];
        return ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var ordinal) ? ordinal : null;
    }

    public static Workload[] Select(Field selector, ObjectSet set)
    {
        if (!selector.Entries.Any())
        {
            selector.Error("a Service needs a selector or the type ExternalName");
            return [];
        }
        var (wanted, ordinal) = (LabelSelector.OfMap(selector), OrdinalOf(selector));
        var selected = set.Workloads.FindAll(workload => wanted.Matches(LabelsOf(workload, ordinal)));
        if (selected.Count == 0)
            set.ReportUnresolved(selector, "selects no workload");
        if (selected.Exists(workload => workload.UsesHostNetwork))
            selector.Warn("a Service does not lead to pods on the host network: call them at the nodes' addresses");
        // Jobs often carry the labels of their application, but do not serve its ports.
        var servers = selected.FindAll(workload => !workload.IsJob || workload.Containers.Any(HasPorts));
        return [.. (servers.Count > 0 ? servers : selected).Where(workload => !workload.UsesHostNetwork)];

        static bool HasPorts(Field container) => container["ports"].Items.Length > 0;
    }

    private static ImmutableSortedDictionary<string, string> LabelsOf(Workload workload, int? ordinal)
    {
        var (name, labels) = (workload.Source.Name, workload.PodLabels);
        return workload.Source.Kind switch
        {
            "StatefulSet" when ordinal is not null =>
                labels.SetItem(PodName, $"{name}-{ordinal}").SetItem(PodIndex, $"{ordinal}"),
            "Job" => labels.SetItem("job-name", name).SetItem("batch.kubernetes.io/job-name", name),
            _ => labels,
        };
    }
}
