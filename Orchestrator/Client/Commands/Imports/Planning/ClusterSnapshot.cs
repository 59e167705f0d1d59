namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>The objects that both systems of an import have: Docker Swarm, and swarmnet.</summary>
internal abstract record ClusterSnapshot
{
    public IReadOnlyList<NodeDto> Nodes { get; init; } = [];

    public IReadOnlyList<TaskDto> Tasks { get; init; } = [];

    public IReadOnlyList<NetworkDto> Networks { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Secrets { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Configs { get; init; } = [];

    public NodeDto? Node(string? id) => Nodes.FirstOrDefault(node => node.Id == id);

    public string NodeName(string id) => Node(id) is { } node ? NameSearch.NameOf(node) : id;

    public string? HostnameOf(string? nodeId) => Node(nodeId)?.Description.Hostname;
}
