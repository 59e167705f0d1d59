using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Planning;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Warns of ignored <c>swarmnet.*</c> keys. The manager validates those that end up on a service.</summary>
internal static class MisplacedSettings
{
    public static void Warn(KubernetesObject source)
    {
        if (source.Kind == "StatefulSet")
            foreach (var template in source.Spec["volumeClaimTemplates"].Items)
                Warn(template["metadata"], isClaim: true);
        if (source.Kind != "Ingress" && !AppliedLabels.WorkloadKinds.Contains(source.Kind))
            Warn(source.Root["metadata"], isClaim: source.Kind == "PersistentVolumeClaim");
    }

    private static void Warn(Field metadata, bool isClaim)
    {
        var unread = metadata["annotations"].Entries;
        if (isClaim)
            unread = unread.Where(entry => !BackupSection.IsAnnotation(entry.Key)).Concat(metadata["labels"].Entries);
        foreach (var (key, field) in unread)
            if (key.StartsWith(LabelNames.Prefix, StringComparison.OrdinalIgnoreCase))
                field.Warn("has no effect: " + (isClaim || BackupSection.IsAnnotation(key)
                    ? $"write a backup policy as {BackupSection.Annotation}.KEY in the annotations of a claim"
                    : "write a service option in the annotations of the workload"));
    }
}
