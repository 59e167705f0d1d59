using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Scale from zero: a proxy queues requests for these services, or got the first after a pause.</summary>
[MessagePackObject]
public sealed record ActivationRequest : AgentMessage
{
    [Key(0)] public ImmutableArray<ServiceId> Services { get; init; } = [];
}
