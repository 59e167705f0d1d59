using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// A proxy on this node needs a task of each of these services, which may scale to zero: it holds requests for them, or
/// has received the first one after a pause.
/// </summary>
[MessagePackObject]
public sealed record ActivationRequest : AgentMessage
{
    [Key(0)] public ImmutableArray<ServiceId> Services { get; init; } = [];
}
