using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

internal sealed class KubernetesObject(string kind, string name, string space, Field root)
{
    public string Kind => kind;

    public string Name => name;

    public string Namespace => space;

    public Field Root => root;

    public Field Spec => root["spec"];

    public ImmutableSortedDictionary<string, string> Labels { get; } = root["metadata"]["labels"].Map;

    public Field Annotations { get; } = root["metadata"]["annotations"];
}

/// <summary>The objects of one namespace, and the workloads that are planned from them.</summary>
internal sealed class ObjectSet(ManifestInput input, string space, IEnumerable<KubernetesObject> objects)
{
    /// <summary>Pods of a namespace reach each other, whichever stack they belong to.</summary>
    public const string Network = "pods";

    private readonly Dictionary<(string Kind, string Name), KubernetesObject> _objects =
        objects.ToDictionary(one => (one.Kind, one.Name));

    public string Namespace => space;

    public bool IsIncremental => input.IsIncremental;

    public string Stack => input.Stack;

    public List<Workload> Workloads { get; } = [];

    /// <summary>Ordered by name, so that the plan does not depend on the order of the files.</summary>
    public IEnumerable<KubernetesObject> All(string kind) =>
        _objects.Values.Where(one => one.Kind == kind).OrderBy(one => one.Name, StringComparer.Ordinal);

    public KubernetesObject? Find(string kind, string? name) => _objects.GetValueOrDefault((kind, name ?? ""));

    public string Prefixed(string name) => input.IsIncremental ? name : $"{input.Stack}_{name}";

    public Workload[] Select(LabelSelector selector) =>
        [.. Workloads.Where(workload => selector.Matches(workload.PodLabels))];

    /// <summary>The labels of something that is planned from the object.</summary>
    public ImmutableSortedDictionary<string, string> LabelsOf(KubernetesObject one) => one.Labels
        .SetItem(StackLabels.Namespace, input.Stack).SetItem(ManifestLabels.Origin, $"{one.Kind}/{one.Name}");

    /// <summary>Reports a reference to an object that a later <c>apply</c> may still add.</summary>
    public void Unresolved(Field field, string text)
    {
        if (input.IsIncremental)
            field.Warn($"{text} yet");
        else
            field.Error($"{text} in these files");
    }
}
