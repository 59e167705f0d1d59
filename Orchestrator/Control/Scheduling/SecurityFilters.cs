using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>Scheduler filters that reject nodes which cannot enforce or do not allow a security context.</summary>
/// <remarks><see cref="AgentAbilities.Teams"/> means that an agent supports security contexts and namespaces.</remarks>
public static class SecurityFilters
{
    internal static NodeFilter ProcessRuntime { get; } = new(
        "process runtime", FilterScope.Fixed,
        (group, candidate) => !Excludes(group.Request.Restrictions, candidate.Node),
        (_, n) => $"no permission for the process runtime on {NodeFilters.Nodes(n)}")
    {
        Wakes = WakeEvents.NodeReady,
        Detail = (_, _) => new(
            "the node runs tasks as processes, and the service's author lacks the permission \"use process-runtime\"",
            "use a node with a Docker engine, or create the service again with that permission"),
    };

    internal static NodeFilter AgentVersion { get; } = new(
        "security context", FilterScope.Fixed,
        (group, candidate) => !group.Request.RequiredAbilities.HasFlag(AgentAbilities.Teams)
            || candidate.Node.Description.Abilities.HasFlag(AgentAbilities.Teams),
        (_, n) => $"swarmnet is too old on {NodeFilters.Nodes(n)}")
    {
        Wakes = WakeEvents.NodeReady,
        Detail = (group, candidate) => RefusalDetails.Version(
            candidate, SecurityFeatures.FirstOf(group.Request.Spec, group.Request.Restrictions)
                ?? PodFeatures.FirstUsedBy(group.Request.Spec.Template) ?? "namespaces"),
    };

    internal static NodeFilter HostAccess { get; } = new(
        "host access", FilterScope.Fixed,
        (group, candidate) => DeniedHostAccess(group, candidate) == AgentAbilities.None,
        (group, n) =>
            $"{HostAccessSetting.Format(group.Request.RequiredAbilities)} not allowed on {NodeFilters.Nodes(n)}")
    {
        Wakes = WakeEvents.NodeReady,
        Detail = (group, candidate) =>
            HostAccessDetail(HostAccessSetting.Format(DeniedHostAccess(group, candidate)), candidate),
    };

    public static bool Excludes(HostRestrictions restrictions, Node node) =>
        restrictions.HasFlag(HostRestrictions.NoProcessRuntime)
        && node.Description.Runtime == NodeDescription.ProcessRuntime;

    public static AgentAbilities RequiredAbilities(ServiceSpec spec, HostRestrictions restrictions)
    {
        var required = OfContainer(spec, restrictions);
        foreach (var container in spec.Template.PodContainers())
            required |= OfContainer(spec.ViewOf(container), restrictions);
        return required;
    }

    private static AgentAbilities OfContainer(ServiceSpec spec, HostRestrictions restrictions) =>
        SecurityFeatures.FirstOf(spec, restrictions) is null
            ? AgentAbilities.None
            : AgentAbilities.Teams | HostAccessSetting.RequiredBy(spec.Labels)
                | (ServiceOptions.ServiceAccount.Of(spec).Length > 0 ? AgentAbilities.TaskFiles : 0);

    private static AgentAbilities DeniedHostAccess(GroupNodes group, Candidate candidate) =>
        group.Request.RequiredAbilities & ~candidate.Node.Description.Abilities
        & (AgentAbilities.AllowsPrivileged | AgentAbilities.AllowsDevices | AgentAbilities.AllowsHostPid);

    private static RefusalDetail HostAccessDetail(string denied, Candidate candidate) =>
        candidate.Node.Description.Runtime == NodeDescription.ProcessRuntime
            ? new($"requires {denied}, which the process runtime does not support", "use a node with a Docker engine")
            : new($"requires {denied}, which the node does not allow",
                $"start the node's daemon with {HostAccessSetting.Flag} {denied}");
}
