using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Problems;

/// <summary>Data that lacks the effects of a one-shot, such as a migration, since a restore or reset. Pure.</summary>
internal static class MigrationProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state) =>
        from service in state.Services.Values
        where service.OneShot is not null
        let loss = LostRuns.ReasonOf(state.In(service.Namespace), service)
        where loss is not null
        select Problem.Of(ProblemKind.Migration, service, new(
            Severity.Warn, "deployments", $"the data lacks the last run of one-shot {ServiceProblems.NameOf(service)}",
            loss, FixFor(service)));

    private static string FixFor(Service service)
    {
        var command = $"run swarmnet service run {ServiceProblems.ArgumentsOf(service)}";
        return service.Spec.Labels.TryGetValue(StackLabels.Namespace, out var stack)
            ? $"deploy stack {stack} again, or {command}"
            : command;
    }
}
