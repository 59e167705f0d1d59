namespace Orchestrator.Core.Model;

/// <summary>A deploy webhook. Any caller with its URL can deploy another version of the service's image.</summary>
[MessagePackObject]
public sealed record DeployWebhook : StoreObject
{
    [Key(0)] public required HookId Id { get; init; }

    [Key(2)] public required ServiceId ServiceId { get; init; }

    /// <summary>The hash of the URL's secret, which itself is not stored.</summary>
    [Key(3)] public ReadOnlyMemory<byte> Hash { get; init; }

    public override string Key => Id.Value;
}
