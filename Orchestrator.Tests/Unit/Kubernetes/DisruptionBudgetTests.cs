using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class DisruptionBudgetTests
{
    [TestCase("minAvailable: 1", "app_db:min=1")]
    [TestCase("maxUnavailable: 50%", "app_db:max=50%")]
    public void A_budget_counts_the_replicas_of_all_selected_workloads(string limit, string label)
    {
        var result = Translated.Of(Pod("one") + Pod("two") + "{apiVersion: policy/v1, kind: PodDisruptionBudget, "
            + "metadata: {name: db}, spec: {" + limit + ", selector: {matchLabels: {app: db}}}}");
        foreach (var name in new[] { "one", "two" })
        {
            Assert.That(result.Label(name, "swarmnet.max-unavailable"), Is.EqualTo("1"));
            Assert.That(result.Label(name, BudgetLabels.Budgets), Is.EqualTo(label));
        }
    }

    private static string Pod(string name) => "{apiVersion: v1, kind: Pod, metadata: {name: " + name
        + ", labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}\n---\n";
}
