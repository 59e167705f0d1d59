using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class DisruptionBudgets
{
    public static void Apply(ObjectSet set)
    {
        var limits = new Dictionary<Workload, long>();
        foreach (var budget in set.All("PodDisruptionBudget"))
        {
            var (spec, selector) = (budget.Spec, budget.Spec["selector"]);
            if (spec["minAvailable"].Exists & spec["maxUnavailable"].Exists) // & marks both fields as translated
                spec.Error("minAvailable and maxUnavailable are mutually exclusive");
            var selected = selector.Exists ? set.Select(LabelSelector.Of(selector)) : [];
            if (selected.Length == 0)
                budget.Root.Skip("has no effect: it selects no workload");
            var members = selected.Where(workload => !workload.IsJob).ToArray();
            var replicas = members.Sum(workload => workload.Replicas);
            var limit = Quantity.IntOrPercent(spec["maxUnavailable"], replicas, roundsUp: true)
                ?? replicas - (Quantity.IntOrPercent(spec["minAvailable"], replicas, roundsUp: true) ?? 0);
            var rule = spec["maxUnavailable"].Text is { } max
                ? $"max={max}"
                : $"min={spec["minAvailable"].Text ?? "0"}";
            foreach (var workload in members)
            {
                var earlier = workload.Options.Labels.TryGetValue(BudgetLabels.Budgets, out var list) ? $"{list}," : "";
                workload.Options.Set(BudgetLabels.Budgets, $"{earlier}{set.Prefixed(budget.Name)}:{rule}", spec);
                // Deployed services have this per-service limit, so an unchanged manifest must keep it.
                limits[workload] = Math.Min(limits.GetValueOrDefault(workload, int.MaxValue), Math.Max(0, limit));
                workload.Options.Set(ServiceOptions.MaxUnavailable, $"{limits[workload]}", spec);
            }
        }
    }
}
