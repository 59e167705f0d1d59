using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Deployments, updates and jobs that have failed. Pure.</summary>
internal static class RolloutProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        // A deployment reports the failures of its own services.
        var reported = new HashSet<(string Namespace, string Service)>();
        foreach (var history in state.All(StoredKinds.StackRevisions).Values.GroupBy(row => (row.Namespace, row.Stack)))
        {
            var newest = history.Last();
            if (newest.Deployment is not { } deployment)
                continue;
            var hasFailed = deployment.State == DeploymentState.Failed;
            if (hasFailed)
                yield return OfDeployment(state, newest);
            if (hasFailed || deployment.IsActive)
                reported.UnionWith(deployment.Services.Select(name => (newest.Namespace, name)));
        }
        foreach (var service in state.Services.Values.Where(service => !service.IsHeld)) // its release was abandoned
        {
            if (reported.Contains((service.Namespace, service.Spec.Name))
                && !ServiceOptions.Schedule.IsSet(service.Spec))
                continue;
            var problem = service.Spec.Mode.IsJob
                ? JobProblems.Of(state, service, now)
                : OfUpdate(service, now) ?? JobProblems.OfSetupStep(state, service, now);
            if (problem is not null)
                yield return problem;
        }
    }

    private static Problem OfDeployment(StateSnapshot state, StackRevision revision)
    {
        var (stack, flag) = (revision.Stack, Namespaces.Flag(revision.Namespace));
        var canRollBack = new StackRevisions(state.In(revision.Namespace), stack).DefaultRollbackTarget is not null;
        var finding = new Finding(Severity.Warn, "deployments",
            $"the deployment of stack {Namespaces.Qualify(revision.Namespace, stack)} has failed",
            SanitizedText.Of(revision.Deployment!.Message),
            "correct the cause and deploy again"
            + (canRollBack ? $", or run swarmnet stack rollback {stack}{flag}" : ""));
        return new Problem(ProblemKind.Deployment, Namespaces.Qualify(revision.Namespace, stack), finding)
        {
            Namespace = revision.Namespace, Stack = stack, MayBeTransient = false,
        };
    }

    private static Problem? OfUpdate(Service service, DateTimeOffset now)
    {
        if (service.UpdateStatus is not { } update)
            return null;
        var (name, arguments) = (ServiceProblems.NameOf(service), ServiceProblems.ArgumentsOf(service));
        var isAutomaticRollback = update.Reason != UpdateReason.Requested && service.PreviousRevision is null;
        var isRecent = now - update.CompletedAt < Defaults.FailureWindow;
        return update.State switch
        {
            UpdateState.Paused when update.HasFailed => ProblemOf(
                $"the update of service {name} has failed, and is paused",
                $"correct the cause and update again, or run swarmnet service rollback {arguments}"),
            UpdateState.RollbackPaused => ProblemOf(
                $"the rollback of service {name} has failed, and is paused",
                $"correct the cause, and run swarmnet service promote {arguments}"),
            UpdateState.RollbackCompleted when isAutomaticRollback && isRecent => ProblemOf(
                $"the update of service {name} has failed, and was rolled back",
                $"see swarmnet explain service {arguments}, correct the cause, and update again"),
            _ => null,
        };

        Problem ProblemOf(string summary, string fix) => Problem.Of(ProblemKind.Update, service,
            new(Severity.Warn, "deployments", summary, SanitizedText.Of(update.Message), fix))
            with { MayBeTransient = false };
    }
}
