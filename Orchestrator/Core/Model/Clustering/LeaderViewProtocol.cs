namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record LeaderViewRequest
{
    /// <summary>The leader first requests a <see cref="StatusConfirmation"/> from these.</summary>
    [Key(0)] public ImmutableArray<NodeId> Nodes { get; init; } = [];

    /// <summary>The state that <see cref="LeaderViewResponse.Behind"/> refers to; 0 if that is not needed.</summary>
    [Key(1)] public ulong RoutesIndex { get; init; }
}

[MessagePackObject]
public sealed record LeaderViewResponse
{
    [Key(0)] public DateTimeOffset Now { get; init; }

    /// <summary>The leader's state has the statuses that the nodes have confirmed.</summary>
    [Key(1)] public ulong Index { get; init; }

    [Key(2)] public ImmutableArray<ConfirmedNode> Nodes { get; init; } = [];

    [Key(3)] public DateTimeOffset TermStart { get; init; }

    /// <summary>The nodes that have not acknowledged the routes of <see cref="LeaderViewRequest.RoutesIndex"/>.
    /// </summary>
    [Key(4)] public ImmutableArray<NodeId> Behind { get; init; } = [];
}

[MessagePackObject]
public sealed record ConfirmedNode
{
    [Key(0)] public string Id { get; init; } = "";

    [Key(1)] public DateTimeOffset Until { get; init; }
}
