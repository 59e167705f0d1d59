namespace Orchestrator.Core.Model;

/// <summary>Replaces all service account tokens of a node's tasks. Only for agents that support namespaces.</summary>
[MessagePackObject]
public sealed record TaskTokenSet : ManagerMessage
{
    /// <summary>By task id. Secrets: never logged, and kept in memory only.</summary>
    [Key(0)] public ImmutableSortedDictionary<string, string> Tokens { get; init; } = StringMap.Empty;

    /// <summary>The API's CA certificate, as PEM.</summary>
    [Key(1)] public string CaCertificate { get; init; } = "";

    /// <summary>The API's <c>tcp://</c> addresses.</summary>
    [Key(2)] public ImmutableArray<string> Hosts { get; init; } = [];
}
