namespace Orchestrator.Contracts;

/// <summary>A request to move tasks to the nodes where they would be placed now.</summary>
public sealed record RebalanceRequestDto
{
    /// <summary>Names or IDs. The default is all services except those with node-local data.</summary>
    public IReadOnlyList<string>? Services { get; set; }

    /// <summary>The maximum number of moves, including those in progress. Default: 10.</summary>
    public int? MaxMoves { get; set; }

    public bool? DryRun { get; set; }
}

/// <summary>The planned or started moves. The names in this file are a released API.</summary>
public sealed record RebalanceDto
{
    public IReadOnlyList<MoveDto> Moves { get; set; } = [];

    /// <summary>The skipped services.</summary>
    public IReadOnlyList<LeftAloneDto> LeftAlone { get; set; } = [];

    /// <summary>The number of moves that were already in progress.</summary>
    public int UnderWay { get; set; }

    /// <summary>The most loaded nodes still overloaded after these moves; only with the usage strategy.</summary>
    public IReadOnlyList<HotNodeDto>? HotNodes { get; set; }
}

public sealed record HotNodeDto
{
    public string Name { get; set; } = "";

    public double LoadPercent { get; set; }
}

/// <summary>The replacement of a task by a new task in the same slot on another node.</summary>
public sealed record MoveDto
{
    /// <summary>The task ID.</summary>
    public string Task { get; set; } = "";

    public string Service { get; set; } = "";

    public int Slot { get; set; }

    /// <summary>A hostname, like <see cref="To"/>.</summary>
    public string From { get; set; } = "";

    public string To { get; set; } = "";

    public string Why { get; set; } = "";
}

/// <summary>A service that the rebalancing skipped, and the reason.</summary>
public sealed record LeftAloneDto
{
    public string Service { get; set; } = "";

    public string Why { get; set; } = "";
}
