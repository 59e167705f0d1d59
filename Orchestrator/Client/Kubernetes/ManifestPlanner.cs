using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Kubernetes.Translation;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

/// <summary>Translates Kubernetes objects into API requests. It neither reads nor changes the cluster.</summary>
public static class ManifestPlanner
{
    private const int MaxNamespaceLength = 32;
    private const int MaxNameLength = 253;

    /// <exception cref="ComposeException">with all errors and warnings</exception>
    public static ManifestPlan Plan(ManifestInput input)
    {
        var problems = new ManifestProblems();
        var objects = Accept(input, problems);
        // The translation relies on the types that the schema check has verified.
        var plans = problems.List.HasErrors ? [] : Translate(input, objects);
        if (!problems.List.HasErrors)
            foreach (var obj in objects)
                SchemaCheck.ReportUnread(obj.Root, obj.Kind, problems);
        foreach (var warning in input.Manifests.SelectMany(obj => obj.Warnings))
            problems.List.Warning(warning.Location, warning.Text);
        return problems.List.HasErrors ? throw new ComposeException(problems.List.All) : new(plans, problems.List.All);
    }

    private static ImmutableArray<NamespacePlan> Translate(ManifestInput input, List<KubernetesObject> objects)
    {
        var shared = objects.Where(obj => obj.Kind == "PersistentVolume").ToArray();
        var volumes = new PersistentVolumes(shared);
        var classes = objects.Where(obj => obj.Kind == "RuntimeClass").ToArray();
        var handlers = classes.ToDictionary(obj => obj.Name, obj => obj.Root["handler"].Text!, StringComparer.Ordinal);
        var sets = objects.Except(shared).Except(classes).GroupBy(obj => obj.Namespace)
            .OrderBy(group => group.Key, StringComparer.Ordinal)
            .Select(group => new ObjectSet(input, group.Key, group) { RuntimeHandlers = handlers }).ToArray();
        var plans = sets.Select(set => NamespaceTranslation.Plan(set, volumes)).ToImmutableArray();
        volumes.ReportUnclaimed();
        MisplacedSettings.Refuse(objects);
        HookTranslation.WarnAboutNamespaces(sets);
        UnreachablePeers.WarnAboutNamespaces(objects);
        UnreachablePeers.WarnAboutApiClients(sets.SelectMany(set => set.Workloads), input.Manifests);
        return plans;
    }

    private static List<KubernetesObject> Accept(ManifestInput input, ManifestProblems problems)
    {
        var objects = new OrderedDictionary<(string Namespace, string Kind, string Name), KubernetesObject>();
        foreach (var manifest in input.Manifests)
        {
            var ns = NamespaceOf(manifest, input.Namespace);
            var obj = new KubernetesObject(manifest.Kind, manifest.Name, ns, Field.Of(manifest, problems));
            if (IsInactiveHook(obj, input.IsIncremental) || !IsAccepted(obj, manifest.ApiVersion))
                continue;
            var key = (ns, obj.Kind, obj.Name);
            if (!objects.TryAdd(key, obj))
                obj.Root.Error($"is already defined at {objects[key].Root.Location}");
        }
        return [.. objects.Values];
    }

    internal static string NamespaceOf(Manifest manifest, string fallback)
    {
        if (manifest.Kind == "Namespace")
            return manifest.Name;
        return manifest.Namespace.Length > 0 && manifest.Kind is not ("PersistentVolume" or "RuntimeClass")
            ? manifest.Namespace
            : fallback;
    }

    private static bool IsAccepted(KubernetesObject obj, string version)
    {
        var root = obj.Root;
        switch (KubernetesSchema.KindsByName.GetValueOrDefault(obj.Kind))
        {
            case null:
                root.Error($"the kind is not supported ({Excerpt.Of(version)}). "
                    + (Suggestions.DidYouMean(Excerpt.Of(obj.Kind), KubernetesSchema.KindsByName.Keys)
                        ?? "Remove the object"));
                return false;
            case { Support: FieldSupport.Refused } rule:
                root.Error($"is not supported: {rule.Note}");
                return false;
            case { Support: FieldSupport.Warned } rule:
                root.Skip($"has no effect: {rule.Note}");
                return false;
            case var rule when !rule.Versions.Contains(version):
                root["apiVersion"].Error($"{Excerpt.Of(version)} is not supported: use {rule.Versions[0]}");
                return false;
        }
        SchemaCheck.Check(root, obj.Kind);
        if (!ObjectNames.IsValid(obj.Name, MaxNameLength, "-."))
            root["metadata"]["name"].Error($"use at most {MaxNameLength} lower-case letters, digits, hyphens and "
                + "dots, starting and ending with a letter or digit");
        else if (!ObjectNames.IsValid(obj.Namespace, MaxNamespaceLength, "-"))
            root.Error($"\"{Excerpt.Of(obj.Namespace)}\" is not a valid namespace: use at most {MaxNamespaceLength} "
                + "lower-case letters, digits and hyphens");
        return true;
    }

    /// <summary>Helm prints its tests and clean-up jobs too, and running those would be harmful.</summary>
    private static bool IsInactiveHook(KubernetesObject obj, bool isIncremental)
    {
        if (HelmHook.Of(obj.Annotations) is not { } hook)
            return false;
        var field = obj.Annotations[Manifest.HookAnnotation];
        if (!hook.IsDeployed)
            field.Warn("the object is not deployed: Helm creates it only for a test, a rollback or a removal");
        else if (isIncremental)
            field.Warn("as with kubectl, the hook is applied together with the other objects: use stack deploy to run "
                + "hooks in Helm's order");
        return !hook.IsDeployed;
    }
}
