namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>What a step compares besides its exit code.</summary>
internal enum StepKind
{
    /// <summary>Nothing: the output is progress or prose.</summary>
    Run,

    /// <summary>Nothing. The command is repeated until it succeeds, for a limited time.</summary>
    Until,

    /// <summary>Every line of the standard output.</summary>
    Text,

    /// <summary>Every JSON field with its value.</summary>
    Json,

    /// <summary>Every JSON field with its type, for values that differ between runs.</summary>
    Fields,

    /// <summary>The columns and cells of a table.</summary>
    Table,

    /// <summary>The columns of a table, for cells that differ between runs.</summary>
    Columns,
}

/// <summary>The cluster that a scenario starts with.</summary>
internal enum ClusterKind
{
    /// <summary>A manager and a paused worker with Docker engines, which other scenarios use before and after.</summary>
    Shared,

    /// <summary>A new manager and two workers with the process runtime.</summary>
    Own,

    /// <summary>Three hosts without daemons.</summary>
    None,
}

/// <param name="Key">identifies the step within its scenario, in recordings and in the allowed differences</param>
internal sealed record Step(string Key, StepKind Kind, string Command);

/// <summary>Steps that run in one shell, and do not depend on another scenario.</summary>
/// <param name="Topic">the name of the script's file</param>
internal sealed record Scenario(string Name, string Topic)
{
    /// <summary>Over the Unix socket or TLS, in <c>default</c> or in the namespace <c>team</c>.</summary>
    public static readonly ImmutableArray<string> AllVariants = ["local", "remote", "local-ns", "remote-ns"];

    public ClusterKind Cluster { get; init; }

    public ImmutableArray<string> Variants { get; init; } = AllVariants;

    /// <summary>The variants that CI runs with the current client.</summary>
    public ImmutableArray<string> CiVariants { get; init; } = [];

    /// <summary>The variants that CI runs with the previous release's client.</summary>
    public ImmutableArray<string> CiOldClientVariants { get; init; } = [];

    public ImmutableArray<Step> Steps { get; init; } = [];
}
