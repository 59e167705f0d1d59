using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates a pod's node selectors, affinities and topology spread into placement rules.</summary>
internal static class PodPlacement
{
    private const string Required = "requiredDuringSchedulingIgnoredDuringExecution";
    private const string Preferred = "preferredDuringSchedulingIgnoredDuringExecution";

    public static void Apply(Workload workload, ObjectSet set)
    {
        var (pod, constraints) = (workload.Pod, workload.Constraints);
        if (pod["nodeName"].Text is { } name)
            constraints.Add(NodeTerms.Constraint(new("kubernetes.io/hostname", "In", [name]), pod["nodeName"]));
        foreach (var (key, value) in pod["nodeSelector"].Entries)
            constraints.Add(NodeTerms.Constraint(new(key, "In", [value.Text ?? ""]), value));
        var affinity = pod["affinity"];
        constraints.AddRange(NodeTerms.Required(affinity["nodeAffinity"][Required]));
        foreach (var preference in ByWeight(affinity["nodeAffinity"]))
            constraints.AddRange(NodeTerms.Preferred(preference["preference"]));
        (Field, string)[] rules = [(affinity["podAffinity"], "=="), (affinity["podAntiAffinity"], "!=")];
        foreach (var (field, op) in rules)
        {
            foreach (var term in field[Required].Items)
                AddAffinity(workload, set, term, op);
            foreach (var preference in ByWeight(field))
                AddAffinity(workload, set, preference["podAffinityTerm"], $"{op}~");
        }
        foreach (var topology in pod["topologySpreadConstraints"].Items.Select(spread => spread["topologyKey"]))
            workload.Spread.Add(NodeTerms.KeyOf(topology.Text!, topology));
    }

    private static IEnumerable<Field> ByWeight(Field affinity) =>
        affinity[Preferred].Items.Select(item => (Item: item, Weight: item["weight"].Number))
            .OrderByDescending(pair => pair.Weight).Select(pair => pair.Item);

    /// <summary>Adds rules like <c>service==db @ zone</c>. A <c>~</c> after the operator marks a soft rule.</summary>
    private static void AddAffinity(Workload workload, ObjectSet set, Field term, string op)
    {
        if (term["namespaces"].Texts.Any(ns => ns != set.Namespace))
            term["namespaces"].Warn("only workloads of the same namespace are selected");
        var topology = NodeTerms.KeyOf(term["topologyKey"].Text!, term["topologyKey"]);
        var suffix = topology == NodeTerms.Hostname ? "" : $" @ {topology}";
        var selector = term["labelSelector"];
        var selected = selector.Exists ? set.Select(LabelSelector.Of(selector)) : [];
        if (selected.Length == 0 && op == "==")
            set.ReportUnresolved(selector, "selects no workload");
        else if (selected.Length == 0)
            selector.Warn("has no effect: it selects no workload in these files");
        else if (op.StartsWith('=') && selected.Length > 1)
            workload.Affinities.Add($"service{op}{NodeTerms.AnyOf([.. selected.Select(x => x.ServiceName)])}{suffix}");
        else
            workload.Affinities.AddRange(
                selected.Select(other => $"service{op}{(other == workload ? "self" : other.ServiceName)}{suffix}"));
        // With a replica on every node, a new task could never start beside the old ones.
        workload.NeedsStopFirst |= op == "!=" && selected.Contains(workload);
    }
}
