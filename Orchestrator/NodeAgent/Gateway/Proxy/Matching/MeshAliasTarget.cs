using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>Balances requests over the services behind an alias, like one port of a Kubernetes Service.</summary>
internal sealed class MeshAliasTarget(MeshAlias alias, ImmutableArray<Upstream> upstreams)
{
    private uint _requests;

    public MeshAlias Alias => alias;

    /// <summary>Weights services by their ready tasks. If none has any, prefers one that queues requests.</summary>
    public Upstream Choose(string client)
    {
        var readyTasks = 0;
        foreach (var upstream in upstreams)
            readyTasks += upstream.Service.Tasks.Length;
        // Session affinity by client address, or else round robin.
        var hashOrCounter = alias.BySource ? StableHash.Of(client) : Interlocked.Increment(ref _requests);
        var index = (int)(hashOrCounter % (ulong)Math.Max(readyTasks, 1));
        foreach (var upstream in upstreams)
            if ((index -= upstream.Service.Tasks.Length) < 0)
                return upstream;
        return upstreams.FirstOrDefault(upstream => upstream.Service.Http.Hold is not null) ?? upstreams[0];
    }
}
