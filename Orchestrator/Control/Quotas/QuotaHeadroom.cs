namespace Orchestrator.Control.Quotas;

/// <summary>How far the autoscaler may scale a service, by the rules of quota admission. Pure.</summary>
public static class QuotaHeadroom
{
    /// <returns>at least the current count</returns>
    public static int MaxReplicas(StateSnapshot state, Service service)
    {
        var ns = Namespaces.FromStored(service.Namespace);
        if (state.All(StoredKinds.Namespaces).GetValueOrDefault(ns)?.Quota is not { IsUnlimited: false } quota)
            return int.MaxValue;
        var (used, perTask) = (QuotaUsage.Of(state, ns), QuotaUsage.Of(state, service, tasks: 1));
        var limits = service.Spec.Template.TotalLimits();
        decimal[] headroom =
        [
            TasksThatFit(quota.Tasks, used.Tasks, 1),
            TasksThatFit(quota.NanoCpus, used.NanoCpus, limits?.NanoCpus > 0 ? perTask.NanoCpus : 0),
            TasksThatFit(quota.MemoryBytes, used.MemoryBytes, limits?.MemoryBytes > 0 ? perTask.MemoryBytes : 0),
        ];
        return int.CreateSaturating(state.ReplicasOf(service) + headroom.Min());
    }

    /// <param name="perTask">0 for a task without a limit, which no quota admits</param>
    private static decimal TasksThatFit(long? quota, decimal used, decimal perTask)
    {
        if (quota is not { } limit)
            return int.MaxValue;
        return perTask == 0 ? 0 : Math.Max(0, Math.Floor((limit - used) / perTask));
    }
}
