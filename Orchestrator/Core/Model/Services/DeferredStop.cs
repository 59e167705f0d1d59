namespace Orchestrator.Core.Model;

/// <summary>Keeps a removed service reachable until the services that depend on it have stopped.</summary>
[MessagePackObject]
public sealed record DeferredStop
{
    [Key(0)] public DateTimeOffset RemovedAt { get; init; }

    /// <inheritdoc cref="Service.VirtualAddresses"/>
    [Key(1)] public ImmutableArray<NetworkAddress> VirtualAddresses { get; init; } = [];

    /// <inheritdoc cref="Service.PrimaryAddresses"/>
    [Key(2)] public ImmutableArray<NetworkAddress> PrimaryAddresses { get; init; } = [];
}
