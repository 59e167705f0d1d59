using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

internal sealed record KubernetesObject(string Kind, string Name, string Namespace, Field Root)
{
    public string Origin => $"{Kind}/{Name}";

    public Field Spec => Root["spec"];

    public ImmutableSortedDictionary<string, string> Labels { get; } = Root["metadata"]["labels"].Map;

    public Field Annotations { get; } = Root["metadata"]["annotations"];
}

/// <summary>The objects of one namespace, and the workloads that are planned from them.</summary>
internal sealed class ObjectSet(ManifestInput input, string ns, IEnumerable<KubernetesObject> objects)
{
    /// <summary>Pods of a namespace reach each other, whichever stack they belong to.</summary>
    public const string Network = "pods";

    private readonly Dictionary<(string Kind, string Name), KubernetesObject> _objects =
        objects.ToDictionary(obj => (obj.Kind, obj.Name));

    private readonly ILookup<(string Kind, string Name), ExistingObject> _existing =
        (input.Existing ?? []).Where(obj => obj.Namespace == ns).ToLookup(obj => (obj.Kind, obj.Name));

    public string Namespace => ns;

    public bool IsIncremental => input.IsIncremental;

    public string Stack => input.Stack;

    public GatewayPortsDto Gateway => input.Gateway;

    /// <summary>The handler of each RuntimeClass in the files, by the name of the class.</summary>
    public required IReadOnlyDictionary<string, string> RuntimeHandlers { get; init; }

    public List<Workload> Workloads { get; } = [];

    /// <summary>Ordered by name, so that the plan does not depend on the order of the files.</summary>
    public IEnumerable<KubernetesObject> All(string kind) =>
        _objects.Values.Where(obj => obj.Kind == kind).OrderBy(obj => obj.Name, StringComparer.Ordinal);

    public KubernetesObject? Find(string kind, string? name) => _objects.GetValueOrDefault((kind, name ?? ""));

    /// <summary>An object outside the files. One that belongs to no stack comes first.</summary>
    public ExistingObject? FindExisting(string kind, Field name)
    {
        var found = _existing[(kind, name.Text!)].OrderBy(obj => obj.Stack, StringComparer.Ordinal).ToArray();
        if (found is [{ Stack: { } stack }])
            name.Warn($"uses {kind} {name.Text} of stack {stack}");
        else if (found is [{ Stack: not null }, ..])
            name.Error($"the stacks {string.Join(", ", found.Select(obj => obj.Stack))} each have a {kind} "
                + $"{name.Text}: add the right one to the files");
        return found.FirstOrDefault();
    }

    public void ReportMissing(string kind, Field name, string note = "")
    {
        var subject = $"{kind} {Excerpt.Of(name.Text!)}";
        if (input.Existing is null)
            name.Warn($"{subject} is not in the files, so it must exist in namespace {ns}");
        else if (input.IsIncremental)
            name.Error($"{subject} is not defined in namespace {ns}: apply it first");
        else
            name.Error($"{subject} is not defined in namespace {ns}: add it to the files, or create it with "
                + $"swarmnet apply --namespace {ns} -f FILE{note}");
    }

    public string Prefixed(string name) => input.IsIncremental ? name : $"{input.Stack}_{name}";

    public Workload[] Select(LabelSelector selector) =>
        [.. Workloads.Where(workload => selector.Matches(workload.PodLabels))];

    public ImmutableSortedDictionary<string, string> LabelsOf(KubernetesObject obj) => obj.Labels
        .SetItem(StackLabels.Namespace, input.Stack).SetItem(WorkloadLabels.Origin, obj.Origin);

    /// <summary>Reports a reference to an object that a later <c>apply</c> may still add.</summary>
    public void ReportUnresolved(Field field, string text)
    {
        if (input.IsIncremental)
            field.Warn($"{text} yet");
        else
            field.Error($"{text} in these files");
    }
}
