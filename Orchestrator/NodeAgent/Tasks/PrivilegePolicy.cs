using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Enforces the node's settings on the node, because the scheduler's copy of them may be outdated.</summary>
internal static class PrivilegePolicy
{
    /// <summary>The host access that this node allows, as reported to the scheduler.</summary>
    public static AgentCapabilities Allowed(AgentContext agent) =>
        RunsProcesses(agent) ? AgentCapabilities.None : agent.Options.AllowedHostAccess;

    /// <exception cref="RuntimeException">Rejected: the task must not run here; Pending: no token yet</exception>
    public static TaskPrivileges Grant(AgentContext agent, Assignment task)
    {
        var labels = task.ServiceLabels;
        if (RunsProcesses(agent) && task.Restrictions.HasFlag(HostRestrictions.NoProcessRuntime))
            throw RuntimeException.Rejected("this node runs tasks as processes, and the service's "
                + "author lacks the permission \"use process-runtime\"");
        // The process runtime rejects these settings with a message of its own.
        if (!RunsProcesses(agent)
            && HostAccessSetting.Format(HostAccessSetting.RequiredBy(labels) & ~Allowed(agent))
                is { Length: > 0 } denied)
            throw RuntimeException.Rejected(
                $"this node does not allow {denied}: start its daemon with {HostAccessSetting.Flag} {denied}");
        var isNonRoot = ContainerOptions.RunAsNonRoot.Read(labels);
        // On Docker only the runtime knows the image's user.
        if (isNonRoot && RunsProcesses(agent) && HostAccounts.Find(task.Template.Container.User, []).User == 0)
            throw RuntimeException.Rejected(
                $"{ContainerOptions.RunAsNonRoot.Label}: the process would run as root: choose a user with --user");
        return new TaskPrivileges
        {
            FsGroup = ContainerOptions.FsGroup.Read(labels),
            RunAsNonRoot = isNonRoot,
            Privileged = ServiceOptions.Privileged.Read(labels),
            HostPid = ServiceOptions.HostPid.Read(labels),
            Devices = ServiceOptions.Devices.Read(labels),
            AppArmorProfile = ServiceOptions.AppArmorProfile.Read(labels),
            Runtime = IsolationOptions.Runtime.Read(labels),
            Restrictions = task.Restrictions,
            ServiceAccount = agent.Files.PrepareAccount(task, isMounted: !RunsProcesses(agent)),
        };
    }

    private static bool RunsProcesses(AgentContext agent) => agent.Runtime.Kind == NodeDescription.ProcessRuntime;
}
