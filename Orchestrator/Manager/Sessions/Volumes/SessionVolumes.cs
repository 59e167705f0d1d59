using Orchestrator.Core.Serialization;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Tracks the last volume message that the leader sent to an agent, to skip an unchanged one.</summary>
/// <remarks>The message lists volumes to delete, and signed volume metadata to store for disaster recovery.</remarks>
internal sealed class SessionVolumes(NodeId node)
{
    private VolumeRemovalSet _lastSent = new();
    private object? _lastVolumes;
    private NodeDescription? _lastDescription;

    /// <returns>null if nothing has changed</returns>
    public VolumeRemovalSet? Next(StateSnapshot state, NodeDescription description)
    {
        var volumes = state.VolumesByNode.GetValueOrDefault(node.Value);
        var isUnchanged = ReferenceEquals(volumes, _lastVolumes) && ReferenceEquals(description, _lastDescription);
        if (!description.Capabilities.HasFlag(AgentCapabilities.Volumes) || isUnchanged)
            return null;
        (_lastVolumes, _lastDescription) = (volumes, description);
        var message = new VolumeRemovalSet
        {
            // An outdated node's removals wait for its upgrade. It still gets identities, which mark its stale copies.
            Removals = UpgradeGate.IsOutdated(description.DaemonVersion) ? [] : AssignedVolumes.RemovalsOn(state, node),
            Identities = VolumeIdentities.UpdatesFor(state, node, description),
        };
        return Canonical.Same(message, _lastSent) ? null : _lastSent = message;
    }
}
