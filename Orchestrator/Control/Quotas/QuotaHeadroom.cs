using Orchestrator.Control.Store;

namespace Orchestrator.Control.Quotas;

/// <summary>How far the autoscaler may scale a service, by the rules of quota admission. Pure.</summary>
internal static class QuotaHeadroom
{
    /// <returns>at least the current count</returns>
    public static int MaxReplicas(StateSnapshot state, Service service)
    {
        var space = Namespaces.FromStored(service.Namespace);
        if (state.All(StoredKinds.Namespaces).GetValueOrDefault(space)?.Quota is not { IsUnlimited: false } quota)
            return int.MaxValue;
        var (used, each) = (QuotaUsage.Of(state, space), QuotaUsage.Of(state, service, tasks: 1));
        var limits = service.Spec.Template.TotalLimits();
        decimal[] more =
        [
            Fitting(quota.Tasks, used.Tasks, 1),
            Fitting(quota.NanoCpus, used.NanoCpus, limits?.NanoCpus > 0 ? each.NanoCpus : 0),
            Fitting(quota.MemoryBytes, used.MemoryBytes, limits?.MemoryBytes > 0 ? each.MemoryBytes : 0),
        ];
        return int.CreateSaturating(state.ReplicasOf(service) + more.Min());
    }

    /// <param name="each">0 for a task without a limit, which no quota admits</param>
    private static decimal Fitting(long? quota, decimal used, decimal each) =>
        quota is not { } limit ? int.MaxValue : each == 0 ? 0 : Math.Max(0, Math.Floor((limit - used) / each));
}
