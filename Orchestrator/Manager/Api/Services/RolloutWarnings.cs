using Orchestrator.Control.Services;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Describes the effects of an update or rollback that its spec does not show. Pure.</summary>
internal static class RolloutWarnings
{
    private const int ShortIdLength = 12;

    /// <param name="state">before the write</param>
    /// <param name="next">the service as it will be stored</param>
    public static IEnumerable<string> Of(StateSnapshot state, Service next)
    {
        if (state.Service(next.Id) is not { } old || old.Revision == next.Revision)
            yield break;
        var name = next.Spec.Name;
        if (UnplaceableUpdate.Of(state, next) is { } update)
            yield return update.StopsService
                ? $"global service {name} has no eligible node, so all its tasks stop: {update.Reason}"
                : $"global service {name} keeps its tasks, because {update.Reason}. {UnplaceableUpdate.StopAdvice}";
        if (LosesQueuesWithEachTask(old.Spec) && HostnameWarning(state, next) is { } queues)
            yield return queues;
        var defaults = DefaultsAdmission.Resolve(state, next.Spec);
        foreach (var warning in DefaultsMapper.LossWarnings(old.Spec, state.DefaultsOf(old), next.Spec, defaults))
            yield return warning;
        if (DefaultStartPeriod.IsSkippedByUpdate(state, next, defaults))
            yield return $"{name} rolls back on failure, so in this update its health check gets no default start "
                + "period on existing data. If the new version starts slowly, set --health-start-period "
                + "(healthcheck.start_period in a Compose file)";
    }

    /// <returns>null if the update states the host name of one of the service's tasks</returns>
    private static string? HostnameWarning(StateSnapshot state, Service next)
    {
        var stated = next.Spec.Template.Container.Hostname;
        var tasks = state.TasksOf(next.Id).Values;
        if (stated.Length > 0 && tasks.Any(task => HostnameOf(task) == stated))
            return null;
        var running = tasks.Where(task => task.Status.State == TaskState.Running).Select(HostnameOf).ToList();
        return $"RabbitMQ finds its queues by its host name, which has changed with each task of {next.Spec.Name}. "
            + running switch
            {
                [{ } name] => $"To keep the present queues, set --hostname {name} (hostname in a Compose file)",
                _ when stated.Length > 0 => "It starts once more without them",
                _ => "To keep the name from now on, set --hostname (hostname in a Compose file)",
            };
    }

    /// <summary>Docker's default is the container's short ID.</summary>
    private static string? HostnameOf(ServiceTask task) =>
        task.Status.Container?.ContainerId is { Length: >= ShortIdLength } id ? id[..ShortIdLength] : null;

    /// <summary>A stored service gets no <see cref="StableHostnames">stable host name</see>.</summary>
    private static bool LosesQueuesWithEachTask(ServiceSpec spec) =>
        spec is { HasSafeDefaults: false, Template.Container: { Hostname: "", Mounts.IsEmpty: false } container }
        && DatabaseImages.NameOf(container.Image) == "rabbitmq"
        && !container.Env.Any(text => text.StartsWith("RABBITMQ_NODENAME=", StringComparison.Ordinal)
            && text.Contains('@', StringComparison.Ordinal));
}
