using Orchestrator.Control.Nodes;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>The <see cref="StartGate"/> for a service that has run before. Such a restart does not wait for the
/// service's dependencies, so that one outage does not cause another. The only exception is a short delay.</summary>
internal static class RestartGate
{
    public static bool IsRestart(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.IsJob)
            return false;
        var hasRun = state.TasksOf(service.Id).Values.Any(HasRun) || StartsDeployedVersion(state, service);
        // These two kinds of service run to completion, so each run is a first start, as it is for a job.
        return hasRun && !OneShots.IsComposeJobRerun(state, service) && !OneShots.IsMigration(state, service);
    }

    /// <summary>Delays a restart while a dependency, such as a database, is starting after a reboot. Otherwise a
    /// service with limited restart attempts would use them up.</summary>
    public static string? ReasonToWait(StateSnapshot state, Service service)
    {
        if (service.Spec.Template.Restart?.MaxAttempts is null or 0)
            return null;
        var tasks = state.TasksOf(service.Id).Values;
        if (tasks.Any(task => task.Status.IsServing && !NodeEviction.IsNodeLost(state, task)))
            return null;
        foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
        {
            var condition = dependency.Condition;
            if (condition == StartCondition.Completed
                || state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                continue;
            if (!StartConditions.HasReached(state, other, condition)
                && state.TasksOf(other.Id).Values.Any(task => IsAboutToServe(state, task)))
                return $"waiting for {other.Spec.Name} to be {StartOrder.NameOf(condition)}";
        }
        return null;
    }

    /// <summary>False for a stuck or crash-looping task: dependents do not wait, as they may work without it.</summary>
    private static bool IsAboutToServe(StateSnapshot state, ServiceTask task)
    {
        if (!task.IsDesiredToRun() || task.Restart is { Failures: >= Restarts.CrashLoop })
            return false;
        if (task.Status.State.IsTerminal())
            return !Restarts.IsFinal(state, task);
        var isStuck = task.Status is { State: not TaskState.Starting, Error: not "" };
        return !NodeEviction.IsNodeLost(state, task) && !isStuck;
    }

    /// <summary>A running task counts even without a start time, which older records lack.</summary>
    private static bool HasRun(ServiceTask task) =>
        task.RunningSince is not null || task.Status.State == TaskState.Running;

    /// <summary>Shows that a service has run although scaling to 0 has deleted its tasks. While its update waits for a
    /// job, new tasks get the revision from before the update. That one has run if its deployment succeeded.</summary>
    private static bool StartsDeployedVersion(StateSnapshot state, Service service)
    {
        if (!JobDependencies.AwaitedBy(state, service).Any() || DeployedVersions.Of(state, service) is not { } deployed)
            return false;
        return state.Revision(service.Id, service.UpdateStatus!.From!.Value) is { } beforeUpdate
            && FileVersions.AreSameExceptRotations(deployed.Spec, beforeUpdate.Spec);
    }
}
