using Orchestrator.Core.Model;

namespace Orchestrator.Core.Names;

public static class BudgetLabels
{
    /// <summary>The PodDisruptionBudgets that select a service; see <see cref="DisruptionBudget.Of"/>.</summary>
    public const string Budgets = "com.swarmnet.manifest.budgets";
}
