namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record LeaderViewRequest
{
    /// <summary>The leader first requests a <see cref="StatusConfirmation"/> from these.</summary>
    [Key(0)] public ImmutableArray<NodeId> Nodes { get; init; } = [];
}

[MessagePackObject]
public sealed record LeaderViewResponse
{
    [Key(0)] public DateTimeOffset Now { get; init; }

    /// <summary>The leader's state has the statuses that the nodes have confirmed.</summary>
    [Key(1)] public ulong Index { get; init; }

    [Key(2)] public ImmutableArray<ConfirmedNode> Nodes { get; init; } = [];

    [Key(3)] public DateTimeOffset TermStart { get; init; }
}

[MessagePackObject]
public sealed record ConfirmedNode
{
    [Key(0)] public string Id { get; init; } = "";

    [Key(1)] public DateTimeOffset Until { get; init; }
}
