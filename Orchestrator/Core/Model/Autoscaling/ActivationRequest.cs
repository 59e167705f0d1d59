namespace Orchestrator.Core.Model;

/// <summary>Requests a scale-up from zero. A node's proxy has queued requests for these services, or has received the
/// first request after an idle period.</summary>
[MessagePackObject]
public sealed record ActivationRequest : AgentMessage
{
    [Key(0)] public ImmutableArray<ServiceId> Services { get; init; } = [];
}
