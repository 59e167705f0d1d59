using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Selects the services that run to completion and that a rollback leaves as they are. A one-shot is not among
/// them: it gets its earlier spec like any service, and <see cref="OneShotRule"/> holds it. Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class SkippedJobs(StateSnapshot state, StackRevision revision)
{
    /// <summary>The services whose completion a recorded or current spec awaits with <c>depends_on</c>.</summary>
    private HashSet<string> AwaitedNames => field ??=
    [
        .. revision.Services.SelectMany(service => new[] { service.Spec, state.ServiceNamed(service.Spec.Name)?.Spec })
            .OfType<ServiceSpec>().SelectMany(spec => ServiceOptions.DependsOn.Of(spec))
            .Where(dependency => dependency.Condition == StartCondition.Completed)
            .Select(dependency => dependency.Service),
    ];

    /// <summary>Like Helm, a rollback does not repeat the hooks of an earlier release.</summary>
    public static bool IsHook(ServiceSpec spec) => spec.Labels.ContainsKey(WorkloadLabels.Hook);

    public bool IsSkipped(ServiceSpec recorded) => IsOrWasHook(recorded) || WarningFor(recorded) is not null;

    /// <summary>Whether the service is or was awaited, or states <c>swarmnet.run</c>.</summary>
    private bool IsMigration(ServiceSpec recorded)
    {
        if (IsOrWasHook(recorded) || ServiceOptions.Schedule.IsSet(recorded) || MayBeHook(recorded))
            return false;
        if (AwaitedNames.Contains(recorded.Name) || OneShots.IsDeclared(recorded))
            return true;
        return state.ServiceNamed(recorded.Name) is { } current && (OneShots.IsMigration(state, current)
            || (ServiceOptions.Run.IsSet(recorded) && FinishedServices.HasRecords(state, current)));
    }

    /// <returns>null unless the service is skipped although it is neither a hook nor a migration</returns>
    public string? WarningFor(ServiceSpec recorded)
    {
        if (IsOrWasHook(recorded) || ServiceOptions.Schedule.IsSet(recorded) || IsMigration(recorded))
            return null;
        if (MayBeHook(recorded))
            return $"job {recorded.Name} is not created again, because it may be an install hook: deploy its manifest "
                + "to run it";
        return WouldRunAgain(recorded)
            ? $"service {recorded.Name} is not started again, because it may be a one-shot that changes data: to run "
                + "it, deploy the earlier files"
            : null;
    }

    private bool IsOrWasHook(ServiceSpec recorded) =>
        IsHook(recorded) || (state.ServiceNamed(recorded.Name) is { } current && IsHook(current.Spec));

    /// <summary>Older revisions have a Helm hook as a plain Kubernetes Job, so any removed Job may be one.</summary>
    private bool MayBeHook(ServiceSpec recorded) => recorded.Mode.IsJob
        && recorded.Labels.ContainsKey(WorkloadLabels.Origin) && state.ServiceNamed(recorded.Name) is null;

    /// <summary>An existing job is not skipped: it runs again if its tasks change, as in a deployment.</summary>
    private bool WouldRunAgain(ServiceSpec recorded)
    {
        if (state.ServiceNamed(recorded.Name) is not { } current)
            return recorded.Mode.IsJob || recorded.Template.Restart?.Condition == RestartCondition.None
                || revision.Services.Any(item => item.HasFinished && item.Spec.Name == recorded.Name);
        return !recorded.Mode.IsJob && OneShots.RunsToCompletion(recorded)
            && !TemplateIdentity.AreSameVersion(current.Spec, recorded)
            && state.TasksOf(current.Id).Values.Any(task => task.Status.State == TaskState.Complete
                && TemplateIdentity.AreSameVersion(state.SpecOf(task), recorded));
    }
}
