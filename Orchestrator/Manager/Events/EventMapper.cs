using System.Globalization;

namespace Orchestrator.Manager.Events;

internal static class EventMapper
{
    /// <summary>The type of events that concern no cluster object.</summary>
    public const string Daemon = "daemon";

    public static EventDto Write(ClusterEvent evt) => Write(
        evt.Type, evt.Action, evt.At, new EventActorDto { Id = evt.Subject, Attributes = evt.Attributes },
        evt.Cursor.ToString());

    /// <summary>An event that reports that the history before this time is no longer retained.</summary>
    public static EventDto Gap(DateTimeOffset from) => Write(Daemon, "history", from, new EventActorDto
    {
        Id = "swarmnet",
        Attributes = StringMap.Empty.Add("message", string.Create(CultureInfo.InvariantCulture,
            $"events until {from.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} are no longer retained")),
    }, cursor: null);

    private static EventDto Write(string type, string action, DateTimeOffset at, EventActorDto actor, string? cursor) =>
        new()
        {
            Type = type,
            Action = action,
            Actor = actor,
            Time = at.ToUnixTimeSeconds(),
            TimeNano = (at - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick,
            Place = cursor,
        };
}
