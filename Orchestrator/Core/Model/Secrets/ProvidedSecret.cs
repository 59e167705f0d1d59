namespace Orchestrator.Core.Model;

/// <summary>One task's value of a secret with a driver, or the reason why it has none yet.</summary>
[MessagePackObject]
public sealed record ProvidedSecret
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public required FileId Id { get; init; }

    /// <summary>Never logged, and kept in memory only. Empty after a failure.</summary>
    [Key(2)] public ReadOnlyMemory<byte> Data { get; init; }

    [Key(3)] public string Error { get; init; } = "";
}
