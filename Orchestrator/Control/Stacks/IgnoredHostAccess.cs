using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Stacks;

/// <summary>Versions 0.1 and 0.2 ignored the Compose keys <c>privileged</c>, <c>devices</c> and <c>pid</c>. Services
/// created by those versions keep running without that host access until a node allows it. Pure.</summary>
public static class IgnoredHostAccess
{
    /// <inheritdoc cref="Cluster.HostAccessIgnoredUntil"/>
    public static DateTimeOffset? Until(StateSnapshot state)
    {
        if (state.Format >= Formats.DataSafety) // the state format of version 0.4 stores the cutoff time
            return state.Cluster?.HostAccessIgnoredUntil;
        // In a cluster that started on 0.1 or 0.2, any service may be that old. The upgrade to 0.3 added this label.
        var wasUpgraded = state.Cluster?.Spec.Labels.ContainsKey(ServiceOptions.VolumeFailover.Label) == true;
        return !SupportsHostAccess(state) || wasUpgraded
            ? state.AllNamespaces.Services.Values.Max(service => (DateTimeOffset?)service.Meta.CreatedAt)
            : null;
    }

    /// <param name="requested">the host access in the service's Compose file, as the capabilities that it needs</param>
    /// <returns>the requested access that the service lacks; none if it is newer, or once a node allows it</returns>
    public static AgentCapabilities Of(StateSnapshot state, Service service, AgentCapabilities requested)
    {
        if (Until(state) is not { } until || service.Meta.CreatedAt > until)
            return AgentCapabilities.None;
        var isAllowed = SupportsHostAccess(state) && state.Nodes.Values.Any(node =>
            node.Description.Capabilities.HasFlag(requested) && NodeEligibility.Allows(node, service.Spec));
        return isAllowed ? AgentCapabilities.None : requested & ~HostAccessSetting.RequiredBy(service.Spec.Labels);
    }

    private static bool SupportsHostAccess(StateSnapshot state) => state.Format >= Formats.Teams; // version 0.3
}
