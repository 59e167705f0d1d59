using Orchestrator.Control.Scheduling.Explaining;

namespace Orchestrator.Control.Scheduling;

/// <summary>Scheduler filters that reject nodes which do not allow a security context.</summary>
public static class SecurityFilters
{
    internal static NodeFilter ProcessRuntime { get; } = NodeFilter.Of(
        "process runtime", FilterScope.Static,
        (group, candidate) => !Excludes(group.Request.Restrictions, candidate.Node),
        "no permission for the process runtime on", RequeueEvents.NodeReady,
        (_, _) => new(
            "the node runs tasks as processes, and the service's author lacks the permission \"use process-runtime\"",
            "use a node with a Docker engine, or create the service again with that permission"));

    internal static NodeFilter HostAccess { get; } = new(
        "host access", FilterScope.Static,
        (group, candidate) => DeniedHostAccess(group, candidate) == AgentCapabilities.None,
        (group, n) =>
            $"{HostAccessSetting.Format(group.Request.RequiredCapabilities)} not allowed on {NodeFilters.Nodes(n)}",
        RequeueEvents.NodeReady,
        (group, candidate) =>
            HostAccessDetail(HostAccessSetting.Format(DeniedHostAccess(group, candidate)), candidate));

    public static bool Excludes(HostRestrictions restrictions, Node node) =>
        restrictions.HasFlag(HostRestrictions.NoProcessRuntime)
        && node.Description.Runtime == NodeDescription.ProcessRuntime;

    public static AgentCapabilities RequiredCapabilities(ServiceSpec spec)
    {
        var required = OfContainer(spec);
        foreach (var container in spec.Template.PodContainers())
            required |= OfContainer(spec.ViewOf(container)); // as if it were the main container
        return required;
    }

    private static AgentCapabilities OfContainer(ServiceSpec spec)
    {
        var mountsToken = ServiceOptions.ServiceAccount.Of(spec).Length > 0; // the token is delivered like a secret
        return HostAccessSetting.RequiredBy(spec.Labels) | (mountsToken ? AgentCapabilities.TaskFiles : 0);
    }

    private static AgentCapabilities DeniedHostAccess(TaskGroupContext group, Candidate candidate) =>
        group.Request.RequiredCapabilities & ~candidate.Node.Description.Capabilities
        & (AgentCapabilities.AllowsPrivileged | AgentCapabilities.AllowsDevices | AgentCapabilities.AllowsHostPid);

    private static RejectionDetail HostAccessDetail(string denied, Candidate candidate) =>
        candidate.Node.Description.Runtime == NodeDescription.ProcessRuntime
            ? new($"requires {denied}, which the process runtime does not support", "use a node with a Docker engine")
            : new($"requires {denied}, which the node does not allow",
                $"start the node's daemon with {HostAccessSetting.Flag} {denied}");
}
