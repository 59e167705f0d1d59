using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Problems;

/// <summary>The fixes that depend on how a service was deployed, and when. Pure.</summary>
internal static class ServiceAdvice
{
    /// <summary>The next deployment reverts a <c>service update</c>, so a stack's file must change.</summary>
    /// <param name="flags">of <c>service update</c></param>
    /// <param name="compose">the same setting in a Compose file, such as <c>"init: true"</c></param>
    /// <param name="manifest">the same setting in a Kubernetes manifest</param>
    public static string Set(Service service, string flags, string compose, string manifest)
    {
        if (service.Spec.Labels.TryGetValue(WorkloadLabels.Origin, out var origin))
            return $"set {manifest} in the manifest of {origin}, and deploy again";
        if (StackObjects.StackOf(service) is not { } stack)
            return $"run swarmnet service update {flags} {ServiceProblems.ArgumentsOf(service)}";
        var name = service.Spec.Name;
        var key = name.StartsWith($"{stack}_", StringComparison.Ordinal) ? name[(stack.Length + 1)..] : name;
        return $"set {compose} for service {key} in the Compose file of stack {stack}, and deploy again";
    }

    /// <returns>null unless the service has changed recently enough for that to be a likely cause</returns>
    public static string? Rollback(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var changedAt = state.Revision(service.Id, service.Revision)?.Meta.CreatedAt;
        if (service.PreviousRevision is null || Revisions.WasRolledBack(service)
            || !(now - changedAt < Defaults.FailureWindow))
            return null;
        if (StackObjects.StackOf(service) is { } stack
            && new StackRevisions(state.In(service.Namespace), stack) is { DefaultRollbackTarget: not null } history)
            return history.Newest!.RollbackTo is null
                ? $"to undo the last deployment, run swarmnet stack rollback {stack}"
                    + Namespaces.Flag(service.Namespace)
                : null;
        return $"to undo the last update, run swarmnet service rollback {ServiceProblems.ArgumentsOf(service)}";
    }
}
