using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>The volume removals and identities (signed metadata) that one session has sent.</summary>
internal sealed class SessionVolumes(NodeId node)
{
    private VolumeRemovalSet _sent = new();
    private object? _rows;
    private NodeDescription? _description;
    private int _format;

    /// <returns>null if nothing has changed</returns>
    public VolumeRemovalSet? Next(StateSnapshot state, NodeDescription description)
    {
        var rows = state.VolumesByNode.GetValueOrDefault(node.Value);
        if (!description.Abilities.HasFlag(AgentAbilities.Volumes)
            || (ReferenceEquals(rows, _rows) && ReferenceEquals(description, _description) && state.Format == _format))
            return null;
        (_rows, _description, _format) = (rows, description, state.Format);
        var set = new VolumeRemovalSet
        {
            Removals = AssignedVolumes.RemovalsOn(state, node),
            Identities = VolumeIdentities.UpdatesFor(state, node, description),
        };
        return Canonical.Same(set, _sent) ? null : _sent = set;
    }
}
