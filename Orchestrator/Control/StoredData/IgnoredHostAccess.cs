using Orchestrator.Control.Scheduling;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.StoredData;

/// <summary>Versions 0.1 and 0.2 ignored the Compose keys <c>privileged</c>, <c>devices</c> and <c>pid</c>. Services
/// created by those versions keep running without that host access until a node allows it. Pure.</summary>
public static class IgnoredHostAccess
{
    /// <summary>The cutoff: services created up to this time may be from version 0.1 or 0.2; null if none is.</summary>
    public static DateTimeOffset? Until(StateSnapshot state)
    {
        if (state.Format >= Formats.DataSafety) // this is the state format of version 0.4, which stores the cutoff
            return state.Cluster?.HostAccessIgnoredUntil;
        // Without a stored cutoff, the cluster's age must be inferred. The upgrade to 0.3 left one trace: it set
        // the cluster's volume failover label. Any service of such a cluster may be old, so the newest is the cutoff.
        var wasUpgraded = state.Cluster?.Spec.Labels.ContainsKey(ServiceOptions.VolumeFailover.Label) == true;
        return !IsVersion03OrLater(state) || wasUpgraded
            ? state.AllNamespaces.Services.Values.Max(service => (DateTimeOffset?)service.Meta.CreatedAt)
            : null;
    }

    /// <param name="requested">the host access in the service's Compose file, as the capabilities that it needs</param>
    /// <returns>the requested access that the service lacks; none if it is newer, or once a node allows it</returns>
    public static AgentCapabilities Of(StateSnapshot state, Service service, AgentCapabilities requested)
    {
        if (Until(state) is not { } until || service.Meta.CreatedAt > until)
            return AgentCapabilities.None;
        var isAllowed = IsVersion03OrLater(state) && state.Nodes.Values.Any(node =>
            node.Description.Capabilities.HasFlag(requested) && NodeEligibility.Allows(node, service.Spec));
        return isAllowed ? AgentCapabilities.None : requested & ~HostAccessSetting.RequiredBy(service.Spec.Labels);
    }

    private static bool IsVersion03OrLater(StateSnapshot state) => state.Format >= Formats.Teams;
}
