using MessagePack;

namespace Orchestrator.Model;

/// <summary>A proxy on this node holds requests for these services, which have no ready task.</summary>
[MessagePackObject]
public sealed record ActivationRequest : AgentMessage
{
    [Key(0)] public ImmutableArray<ServiceId> Services { get; init; } = [];
}
