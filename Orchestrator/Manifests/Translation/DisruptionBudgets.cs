using Orchestrator.Model.Options;

namespace Orchestrator.Manifests.Translation;

internal static class DisruptionBudgets
{
    public static void Apply(ObjectSet set)
    {
        var limits = new Dictionary<Workload, long>();
        foreach (var budget in set.All("PodDisruptionBudget"))
        {
            var (spec, selector) = (budget.Spec, budget.Spec["selector"]);
            if (spec["minAvailable"].Exists & spec["maxUnavailable"].Exists)
                spec.Error("minAvailable and maxUnavailable are mutually exclusive");
            var selected = selector.Exists ? set.Select(LabelSelector.Of(selector)) : [];
            if (selected.Length == 0)
                budget.Skip("has no effect: it selects no workload");
            foreach (var workload in selected.Where(workload => !workload.IsJob))
            {
                var replicas = workload.Replicas;
                var limit = Quantity.Share(spec["maxUnavailable"], replicas, roundsUp: true)
                    ?? replicas - (Quantity.Share(spec["minAvailable"], replicas, roundsUp: true) ?? 0);
                limits[workload] = Math.Min(limits.GetValueOrDefault(workload, int.MaxValue), Math.Max(0, limit));
                workload.Options.Set(ServiceOptions.MaxUnavailable, $"{limits[workload]}", spec);
            }
        }
    }
}
