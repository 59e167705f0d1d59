using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Combines the ResourceQuotas of a namespace. The lowest value of each resource applies.</summary>
internal static class ResourceQuotas
{
    public static QuotaDto? Of(ObjectSet set)
    {
        var limits = set.All("ResourceQuota").SelectMany(quota => quota.Spec["hard"].Entries)
            .ToLookup(entry => entry.Key, entry => entry.Field);
        string[] known =
        [
            "cpu", "requests.cpu", "limits.cpu", "memory", "requests.memory", "limits.memory", "pods", "count/pods",
            "services.nodeports",
        ];
        foreach (var other in limits.Where(group => !known.Contains(group.Key)).SelectMany(group => group))
            other.Warn("has no effect: a quota limits CPU, memory, pods and services.nodeports");
        return limits.Count == 0 ? null : new QuotaDto
        {
            NanoCpus = Compute(limits, "cpu", Quantity.Nano),
            MemoryBytes = Compute(limits, "memory", 1),
            Tasks = Lowest(limits["pods"].Concat(limits["count/pods"]), 1),
            Ports = Lowest(limits["services.nodeports"], 1),
        };
    }

    private static long? Compute(ILookup<string, Field> limits, string name, long scale)
    {
        var limit = Lowest(limits[$"limits.{name}"], scale);
        var requests = limits[name].Concat(limits[$"requests.{name}"]).ToArray();
        foreach (var request in requests)
            request.Warn(limit is null
                ? "applies to the sum of the limits, because a quota does not count requests"
                : "has no effect: a quota counts limits, not requests");
        return limit ?? Lowest(requests, scale);
    }

    private static long? Lowest(IEnumerable<Field> values, long scale) => values.Min(v => Quantity.Of(v, scale));
}
