using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Legacy;

/// <summary>A node may be downgraded to version 0.2 after it got a task that needs a later version. Such a task is shut
/// down, so that it is rescheduled. Pure.</summary>
internal static class DowngradedAgents
{
    public static bool CannotRun(
        ServiceTask task, HostRestrictions restrictions, AgentCapabilities lacking, StateSnapshot state) =>
        (lacking.HasFlag(AgentCapabilities.MultiTenancy) && NeedsMultiTenancy(task, state.SpecOf(task), restrictions))
        || (lacking.HasFlag(AgentCapabilities.Pods) && NeedsPods(task, state.SpecOf(task), state))
        || (lacking.HasFlag(AgentCapabilities.SecretDrivers) && NeedsSecretDrivers(task, state));

    /// <summary>The agent would create the container with the default namespace's volumes and no security settings. A
    /// container that has started already has the right ones.</summary>
    private static bool NeedsMultiTenancy(ServiceTask task, ServiceSpec spec, HostRestrictions restrictions) =>
        !IsStarted(task) && (spec.Namespace.Length > 0 || SecurityFeatures.FirstOf(spec, restrictions) is not null);

    /// <summary>The agent would leave sidecars unsupervised, skip probes and hooks, and expose variables from secrets.
    /// Such a task is shut down in any state. Other pod features matter only before the task starts.</summary>
    private static bool NeedsPods(ServiceTask task, ServiceSpec spec, StateSnapshot state)
    {
        if (spec.Template.Pod is not null || spec.Template.Container.HasFileVariables()
            || OptionRules.Active(spec).Any(NeedsPodsWhileRunning))
            return true;
        if (IsStarted(task))
            return false;
        return PodFeatures.FirstUsedBy(spec.Template) is not null || TemplatedFiles.UsesPodFields(state, spec.Template)
            || OptionRules.RequiredCapabilities(spec, spec).HasFlag(AgentCapabilities.Pods);
    }

    private static bool NeedsPodsWhileRunning(ServiceOption option) =>
        option.RequiredCapability.HasFlag(AgentCapabilities.Pods) && !OnlyAffectsCreation(option);

    private static bool OnlyAffectsCreation(ServiceOption option) => ContainerOptions.All.Contains(option)
        || option == PodOptions.MainName || option == PodOptions.SharesPid || option == IdentityOptions.Subdomain;

    /// <summary>The agent would wait forever for the values from a secret driver. A task that has started is
    /// shut down only if it has variables from secrets, because the agent would lack them for probes.</summary>
    private static bool NeedsSecretDrivers(ServiceTask task, StateSnapshot state)
    {
        var template = state.SpecOf(task).Template;
        return DriverSecrets.Of(state, template).Any()
            && (task.Status.State < TaskState.Starting || template.AnyContainer(static c => c.HasFileVariables()));
    }

    private static bool IsStarted(ServiceTask task) => task.Status.State is TaskState.Starting or TaskState.Running;
}
