namespace Orchestrator.Client.CommandLine;

/// <summary>The top-level help prints the topics in this order.</summary>
internal enum CommandTopic
{
    Cluster,
    Workload,
    Resource,
    Access,
    Observability,
    Host,
}

/// <summary>A named command or group. Commands are built lazily to keep startup fast.</summary>
/// <param name="Topic">only used for top-level commands</param>
internal sealed record CommandEntry(string Name, string Summary, CommandTopic? Topic = null)
{
    /// <summary>null for a group.</summary>
    public Func<CliCommand>? Build { get; init; }

    public IReadOnlyList<string> Aliases { get; init; } = [];

    public IReadOnlyList<CommandEntry> Children { get; init; } = [];

    public bool Hidden { get; init; }

    public bool Matches(string name) => Name == name || Aliases.Contains(name, StringComparer.Ordinal);
}
