using System.Globalization;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>A Kubernetes PodDisruptionBudget. The services of a namespace that list its name share it.</summary>
/// <param name="IsMinimum">the amount must stay available; otherwise it may be unavailable</param>
public sealed record DisruptionBudget(string Name, bool IsMinimum, int Amount, bool IsPercentage)
{
    /// <summary>Reads a list such as <c>db:min=2,all:max=25%</c>, and skips malformed entries.</summary>
    public static IEnumerable<DisruptionBudget> Of(ServiceSpec spec)
    {
        if (!spec.Labels.TryGetValue(BudgetLabels.Budgets, out var text))
            yield break;
        foreach (var entry in text.Split(','))
            if (entry.Split(':', '=') is [var name, var kind and ("min" or "max"), var amount]
                && int.TryParse(amount.TrimEnd('%'), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                yield return new(name, kind == "min", number, amount.EndsWith('%'));
    }

    /// <summary>Percentages are rounded up, as in Kubernetes.</summary>
    public int MaxUnavailableOf(int replicas)
    {
        var amount = IsPercentage ? (((long)Amount * replicas) + 99) / 100 : Amount;
        return (int)Math.Clamp(IsMinimum ? replicas - amount : amount, 0, replicas);
    }
}
