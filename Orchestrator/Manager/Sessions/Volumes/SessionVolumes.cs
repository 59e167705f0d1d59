using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Tracks the last volume message that the leader sent to an agent, to skip an unchanged one.</summary>
/// <remarks>The message lists volumes to delete, and signed volume metadata to store for disaster recovery.</remarks>
internal sealed class SessionVolumes(NodeId node)
{
    private VolumeRemovalSet _sent = new();
    private object? _volumes;
    private NodeDescription? _description;
    private int _format;

    /// <returns>null if nothing has changed</returns>
    public VolumeRemovalSet? Next(StateSnapshot state, NodeDescription description)
    {
        var volumes = state.VolumesByNode.GetValueOrDefault(node.Value);
        if (!description.Abilities.HasFlag(AgentAbilities.Volumes)
            || (ReferenceEquals(volumes, _volumes) && ReferenceEquals(description, _description)
                && state.Format == _format))
            return null;
        (_volumes, _description, _format) = (volumes, description, state.Format);
        var set = new VolumeRemovalSet
        {
            Removals = AssignedVolumes.RemovalsOn(state, node),
            Identities = VolumeIdentities.UpdatesFor(state, node, description),
        };
        return Canonical.Same(set, _sent) ? null : _sent = set;
    }
}
