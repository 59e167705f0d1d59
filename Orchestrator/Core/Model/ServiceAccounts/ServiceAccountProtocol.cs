using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// The tokens of all tasks of the node that have a service account; it replaces the previous set. Only for agents with
/// <see cref="AgentAbilities.Teams"/> (namespace support).
/// </summary>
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
