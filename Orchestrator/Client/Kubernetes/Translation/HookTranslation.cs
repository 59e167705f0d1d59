using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class HookTranslation
{
    /// <returns>the hooks by their <c>Kind/name</c></returns>
    public static ImmutableDictionary<string, HelmHook> Of(ObjectSet set)
    {
        var hooks = ImmutableDictionary.CreateBuilder<string, HelmHook>(StringComparer.Ordinal);
        if (set.IsIncremental) // objects that are applied one by one, as with kubectl, have no hooks
            return hooks.ToImmutable();
        foreach (var obj in set.All(KeyFiles.Secret).Concat(set.All(KeyFiles.ConfigMap)))
        {
            if (HelmHook.Of(obj.Annotations) is not { } hook || hook.IsFor(HelmHook.Upgrade))
                continue;
            hooks[obj.Origin] = hook;
            obj.Root.Warn("is an install hook, so later deployments do not change its values");
        }
        var dependedOn = set.Workloads.SelectMany(Dependencies).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var workload in set.Workloads)
        {
            var source = workload.Source;
            if (HelmHook.Of(source.Annotations) is not { } hook)
                continue;
            if (Dependencies(workload).Any() || dependedOn.Contains(workload.ServiceName))
            {
                source.Root.Warn($"is not treated as a hook, because {ServiceOptions.DependsOn.Label} sets its order");
                continue;
            }
            hooks[source.Origin] = hook;
            var policy = source.Annotations["helm.sh/hook-delete-policy"].Text;
            if (workload.Spec["ttlSecondsAfterFinished"].Exists || policy is not (null or "before-hook-creation"))
                source.Root.Warn("the hook is not deleted after its run, so its result and log stay available");
        }
        return hooks.ToImmutable();
    }

    public static void WarnAboutNamespaces(ObjectSet[] sets)
    {
        if (sets.Count(set => set.Workloads.Count > 0) < 2)
            return;
        foreach (var workload in sets.SelectMany(set => set.Workloads))
            if (HelmHook.Of(workload.Source.Annotations) is not null)
                workload.Source.Root.Warn("the hook ignores the workloads and changes of other namespaces");
    }

    private static IEnumerable<string> Dependencies(Workload workload) =>
        ServiceOptions.DependsOn.Read(workload.Source.Annotations.Map).Select(after => after.Service);
}
