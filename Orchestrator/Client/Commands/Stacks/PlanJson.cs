using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The output of <c>stack diff</c> and <c>stack deploy</c> for scripts: one object on one line.</summary>
internal sealed class PlanJson(string stack, StackPlanDto plan)
{
    // Copied at once, because the text output later takes some warnings out of the plan.
    private readonly JsonObject _json = new()
    {
        ["Stack"] = stack,
        ["Changed"] = plan.Namespaces.Any(ns => ns.Differs()),
        ["Namespaces"] = DeploymentClient.JsonOf(plan)[nameof(plan.Namespaces)]!.DeepClone(),
    };

    public string OfPreview() => JsonText.Compact(_json);

    /// <param name="error">null if the command does not fail</param>
    public string OfDeployment(string outcome, CliException? error)
    {
        _json["Outcome"] = outcome;
        _json["Error"] = error is null ? null : $"{error.Message}\n{error.Where}".TrimEnd();
        return JsonText.Compact(_json);
    }
}
