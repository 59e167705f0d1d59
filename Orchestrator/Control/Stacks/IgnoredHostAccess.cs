using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Stacks;

/// <summary>Versions 0.1 and 0.2 ignored Compose's <c>privileged</c>, <c>devices</c> and <c>pid</c>. Their services
/// keep running without these until a node allows them. Pure.</summary>
public static class IgnoredHostAccess
{
    /// <inheritdoc cref="Cluster.HostAccessIgnoredUntil"/>
    public static DateTimeOffset? Until(StateSnapshot state)
    {
        if (state.Format >= Formats.DataSafety) // the state format of version 0.4, which began to store the time
            return state.Cluster?.HostAccessIgnoredUntil;
        // Otherwise all services count if they may be from 0.1 or 0.2. Version 0.3 set this label when it upgraded.
        var isUpgraded = state.Cluster?.Spec.Labels.ContainsKey(ServiceOptions.VolumeFailover.Label) == true;
        return !SupportsHostAccess(state) || isUpgraded
            ? state.Unscoped.Services.Values.Max(service => (DateTimeOffset?)service.Meta.CreatedAt)
            : null;
    }

    /// <param name="requested">the host access that the service's Compose file requests</param>
    /// <returns>the part that a deployment still ignores; none for a newer service, or once a node allows it</returns>
    public static AgentAbilities Of(StateSnapshot state, Service service, AgentAbilities requested)
    {
        if (Until(state) is not { } until || service.Meta.CreatedAt > until)
            return AgentAbilities.None;
        var isAllowed = SupportsHostAccess(state) && state.Nodes.Values.Any(node =>
            node.Description.Abilities.HasFlag(requested) && PlacementFit.Allows(node, service.Spec));
        return isAllowed ? AgentAbilities.None : requested & ~HostAccessSetting.RequiredBy(service.Spec.Labels);
    }

    private static bool SupportsHostAccess(StateSnapshot state) => state.Format >= Formats.Teams; // added in 0.3
}
