using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Services with an unknown or misplaced <c>swarmnet.*</c> label, such as a misspelled login. Pure.</summary>
internal static class LabelProblems
{
    private const int MaxNamed = 3;

    public static IEnumerable<Problem> Of(StateSnapshot state) =>
        from service in state.Services.Values
        where IneffectiveLabels.MayExistIn(service.Spec)
        let labels = IneffectiveLabels.Of(service.Spec).Take(MaxNamed).ToList()
        where labels.Count > 0
        select Problem.Of(ProblemKind.Label, service, new(
            Severity.Warn, "labels", $"service {service.UniqueName} has a swarmnet label that is not applied",
            string.Join('\n', labels), "correct or remove the label"));
}
