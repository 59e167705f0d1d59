namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The data of a volume. Numbers are never reused, so equal contents have had the same writes.</summary>
/// <param name="Origin">identifies the empty volume from which the data has grown</param>
/// <param name="LastWrite">0 if there was none</param>
internal sealed record Content(long Origin, long LastWrite);

/// <summary>A volume in a host's engine, or a folder of the host.</summary>
/// <param name="name">that users gave it, with its namespace's prefix; a folder's path</param>
internal sealed class DiskVolume(NodeId node, string name, EngineVolume entry, Content content)
{
    public NodeId Node => node;

    public string Name => name;

    public EngineVolume Entry { get; set; } = entry;

    public Content Content { get; set; } = content;

    public override string ToString() => $"{Entry.Name} on {node} with {Content}";
}
