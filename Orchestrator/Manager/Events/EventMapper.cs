using System.Globalization;
using Orchestrator.Contracts;

namespace Orchestrator.Manager.Events;

/// <summary>Converts stored events to the format that API clients and webhooks receive.</summary>
internal static class EventMapper
{
    /// <summary>The type of what is about no object of the cluster.</summary>
    public const string Daemon = "daemon";

    public static EventDto Write(ClusterEvent one) => Write(
        one.Type, one.Action, one.At, new EventActorDto { Id = one.Subject, Attributes = one.Attributes },
        one.Place.ToString());

    /// <summary>Says that nothing is known of what happened until then.</summary>
    public static EventDto Gap(DateTimeOffset from) => Write(Daemon, "history", from, new EventActorDto
    {
        Id = "swarmnet",
        Attributes = StringMap.Empty.Add("message", string.Create(CultureInfo.InvariantCulture,
            $"events until {from.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} are no longer retained")),
    }, place: null);

    private static EventDto Write(string type, string action, DateTimeOffset at, EventActorDto actor, string? place) =>
        new()
        {
            Type = type,
            Action = action,
            Actor = actor,
            Time = at.ToUnixTimeSeconds(),
            TimeNano = (at - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick,
            Place = place,
        };
}
