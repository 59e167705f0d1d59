using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// Scale from zero: a proxy on this node needs a task of each of these services. It is queueing requests for them, or
/// has received the first request after a pause.
/// </summary>
[MessagePackObject]
public sealed record ActivationRequest : AgentMessage
{
    [Key(0)] public ImmutableArray<ServiceId> Services { get; init; } = [];
}
