using DotNext.Buffers;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>Caches the serialized node list, which waiting clients poll several times a second.</summary>
internal sealed class NodeListCache
{
    private volatile CachedList? _last;

    public ReadOnlyMemory<byte> Get(StateSnapshot state, ClusterTrust trust, GroupStatus group)
    {
        var cached = _last;
        if (cached is not null && ReferenceEquals(cached.Nodes, state.Nodes)
            && ReferenceEquals(cached.Trust, trust) && cached.Group.IsSameAs(group))
            return cached.Body;
        var mapper = new NodeMapper(trust, group) { HasCurrentVersions = MigrationBarrier.IsOpen(state) };
        IReadOnlyList<NodeDto> list = [.. state.Nodes.Values.Select(mapper.ToDto)];
        using var buffer = new PoolingArrayBufferWriter<byte>();
        Respond.Write(buffer, list, WireJson.Default.IReadOnlyListNodeDto);
        var body = buffer.WrittenMemory.ToArray();
        _last = new CachedList(state.Nodes, trust, group, body);
        return body;
    }

    private sealed record CachedList(
        SortedMap<Node> Nodes, ClusterTrust Trust, GroupStatus Group, ReadOnlyMemory<byte> Body);
}
