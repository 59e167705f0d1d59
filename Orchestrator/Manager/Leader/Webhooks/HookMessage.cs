using System.Text.Json;
using Orchestrator.Contracts;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>An event as it is sent: a CloudEvent 1.0 in JSON.</summary>
/// <param name="Id">the same for every attempt, so that receivers can deduplicate</param>
internal sealed record HookMessage(string Id, byte[] Body)
{
    public const string ContentType = "application/cloudevents+json";

    /// <param name="id">by default the event's cursor</param>
    public static HookMessage Of(ClusterEvent one, ClusterId cluster, string? id = null)
    {
        var isGap = one.Type == EventMapper.Daemon;
        var data = isGap ? EventMapper.Gap(one.At) : EventMapper.Write(one);
        id ??= isGap ? $"until-{one.Place}" : $"{one.Place}";
        return new HookMessage(id, JsonSerializer.SerializeToUtf8Bytes(new CloudEventDto
        {
            Id = id,
            Source = $"/swarmnet/{cluster}",
            Type = $"swarmnet.{one.Type}.{one.Action}",
            Subject = one.Attributes.GetValueOrDefault("name", one.Subject),
            Time = one.At,
            Data = data,
        }, WireJson.Default.CloudEventDto));
    }
}
