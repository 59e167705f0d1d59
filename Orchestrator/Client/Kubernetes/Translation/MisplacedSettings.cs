using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Planning;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Refuses the <c>swarmnet.*</c> keys that nothing reads. The manager validates those that end up on a
/// service, a secret or a config.</summary>
internal static class MisplacedSettings
{
    public static void Refuse(IReadOnlyList<KubernetesObject> objects)
    {
        var workloads = objects.Where(IsWorkload).ToList();
        foreach (var source in objects)
            foreach (var (key, field) in UnreadKeysOf(source))
                if (IneffectiveLabels.IsOwn(key) && !IsCommon(key, field.Text, workloads))
                    field.Error("has no effect: " + (HasClaims(source) || BackupSection.IsAnnotation(key)
                        ? $"write a backup policy as {BackupSection.Annotation}.KEY in the annotations of a claim"
                        : "write a service option in the annotations of the workload"));
    }

    private static bool IsWorkload(KubernetesObject source) => AppliedLabels.WorkloadKinds.Contains(source.Kind);

    private static bool HasClaims(KubernetesObject source) => source.Kind is "PersistentVolumeClaim" or "StatefulSet";

    /// <summary>Kustomize and Helm can give a key to all objects. The option then applies to every workload.</summary>
    private static bool IsCommon(string key, string? value, List<KubernetesObject> workloads) =>
        value is not null && workloads.Count > 0 && workloads.TrueForAll(
            workload => (workload.Annotations[key].Text ?? workload.Labels.GetValueOrDefault(key)) == value);

    private static IEnumerable<(string Key, Field Field)> UnreadKeysOf(KubernetesObject source) => source.Kind switch
    {
        "StatefulSet" => source.Spec["volumeClaimTemplates"].Items.SelectMany(claim => OfClaim(claim["metadata"])),
        "PersistentVolumeClaim" => OfClaim(source.Root["metadata"]),
        "CronJob" => AllKeysOf(source.Spec["jobTemplate"]["metadata"]),
        "Ingress" => source.Root["metadata"]["labels"].Entries,
        "Secret" or "ConfigMap" => source.Annotations.Entries,
        _ => IsWorkload(source) ? [] : AllKeysOf(source.Root["metadata"]),
    };

    private static IEnumerable<(string Key, Field Field)> OfClaim(Field metadata) => metadata["annotations"].Entries
        .Where(entry => !BackupSection.IsAnnotation(entry.Key)).Concat(metadata["labels"].Entries);

    private static IEnumerable<(string Key, Field Field)> AllKeysOf(Field metadata) =>
        metadata["annotations"].Entries.Concat(metadata["labels"].Entries);
}
