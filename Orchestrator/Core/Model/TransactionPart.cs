namespace Orchestrator.Core.Model;

/// <summary>A piece of a serialized transaction that exceeds one log entry. It can hold secrets, so no route returns
/// it.</summary>
[MessagePackObject]
public sealed record TransactionPart : StoreObject
{
    /// <summary>The SHA-256 of <see cref="Data"/>, in hexadecimal.</summary>
    [Key(0)] public required string Digest { get; init; }

    [Key(2)] public ReadOnlyMemory<byte> Data { get; init; }

    public override string Key => Digest;
}
