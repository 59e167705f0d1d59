using System.Text.Json;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>The body of an event webhook request: a CloudEvent 1.0 in JSON.</summary>
/// <param name="Id">the same for every attempt, so that receivers can deduplicate</param>
internal sealed record WebhookMessage(string Id, byte[] Body)
{
    public const string ContentType = "application/cloudevents+json";

    public static WebhookMessage Of(ClusterEvent evt, ClusterId cluster, string? id = null)
    {
        var isGap = evt.Type == EventMapper.Daemon; // a notice that earlier events are no longer retained
        evt = evt with { Attributes = ErrorOutput.Hide(evt.Attributes) }; // the receiver's readers are unknown
        id ??= isGap ? $"until-{evt.Cursor}" : $"{evt.Cursor}";
        return new WebhookMessage(id, JsonSerializer.SerializeToUtf8Bytes(new CloudEventDto
        {
            Id = id,
            Source = $"/swarmnet/{cluster}",
            Type = $"swarmnet.{evt.Type}.{evt.Action}",
            Subject = evt.Attributes.GetValueOrDefault("name", evt.Subject),
            Time = evt.At,
            Data = isGap ? EventMapper.Gap(evt.At) : EventMapper.Write(evt),
        }, WireJson.Default.CloudEventDto));
    }
}
