using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>
/// Caches the serialized node list, which waiting clients poll several times a second. It stays valid while the node
/// table is the same instance and the Raft group's status is unchanged.
/// </summary>
internal sealed class NodeListCache
{
    private volatile KeptNodeList? _last;

    public ReadOnlyMemory<byte> Get(StateSnapshot state, ClusterTrust trust, GroupStatus group)
    {
        var known = _last;
        if (known is not null && ReferenceEquals(known.Nodes, state.Nodes)
            && ReferenceEquals(known.Trust, trust) && known.Group.IsSameAs(group))
            return known.Body;
        var mapper = new NodeMapper(trust, group);
        IReadOnlyList<NodeDto> list = [.. state.Nodes.Values.Select(mapper.Write)];
        using var buffer = new PooledBuffer();
        Respond.Write(buffer, list, WireJson.Default.IReadOnlyListNodeDto);
        var body = buffer.Written.ToArray();
        _last = new KeptNodeList(state.Nodes, trust, group, body);
        return body;
    }

    private sealed record KeptNodeList(
        SortedMap<Node> Nodes, ClusterTrust Trust, GroupStatus Group, ReadOnlyMemory<byte> Body);
}
