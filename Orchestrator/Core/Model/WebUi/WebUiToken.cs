namespace Orchestrator.Core.Model;

/// <summary>A web UI token, valid on every manager.</summary>
[MessagePackObject]
public sealed record WebUiToken : StoreObject
{
    /// <summary>The public half of the token.</summary>
    [Key(0)] public required string Id { get; init; }

    /// <summary>The hash of the secret half, which itself is not stored.</summary>
    [Key(2)] public ReadOnlyMemory<byte> Digest { get; init; }

    [Key(3)] public DateTimeOffset ExpiresAt { get; init; }

    [Key(4)] public bool IsReadOnly { get; init; }

    /// <summary>A user's name, or <c>login NAME</c> as the client stated it; empty if unknown.</summary>
    [Key(5)] public string Creator { get; init; } = "";

    public override string Key => Id;
}
