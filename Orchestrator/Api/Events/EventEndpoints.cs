using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Http;
using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Security.Access;

namespace Orchestrator.Api.Events;

/// <summary>What happens in the cluster, and what has happened within the last day.</summary>
internal sealed class EventEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapGet(
        "/events", http => context.WhileManagerAsync(http, (manager, ct) => StreamAsync(http, manager, ct)))
        .Requires(Verb.Read, "event");

    private static async Task StreamAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var filter = new EventFilter(ListFilters.Of(http, EventFilter.Keys), http.Flag("tasks"));
        var (since, until) = (http.Moment("since"), http.Moment("until"));
        using var end = EndAt(until, manager.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, end.Token);
        var place = http.Place("after")
            ?? (since is null ? EventPlace.Behind(manager.Store.Current.Index) : EventPlace.Beginning);
        await Respond.BeginAsync(http, Respond.JsonType);
        try
        {
            await foreach (var events in EventStream.FollowAsync(manager.Store, place, stop.Token))
                await SendAsync(http, events.Where(one => IsWithin(one, since, until) && filter.Fits(one)));
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The time that the client named has come: a normal end.
        }
    }

    private static bool IsWithin(EventDto one, DateTimeOffset? since, DateTimeOffset? until) =>
        (since is null || one.TimeNano >= Wire.Nanoseconds(since.Value - DateTimeOffset.UnixEpoch))
        && (until is null || one.Type == EventStream.Daemon
            || one.TimeNano <= Wire.Nanoseconds(until.Value - DateTimeOffset.UnixEpoch));

    private static async Task SendAsync(HttpContext http, IEnumerable<EventDto> events)
    {
        using var buffer = new PooledBuffer();
        foreach (var one in events)
            Respond.Write(buffer, one, WireJson.Default.EventDto);
        if (!buffer.Written.IsEmpty)
            await http.Response.BodyWriter.WriteAsync(buffer.Written, http.RequestAborted);
    }

    /// <summary>Cancelled at that moment; never when there is none.</summary>
    private static CancellationTokenSource EndAt(DateTimeOffset? until, TimeProvider time)
    {
        if (until is not { } end)
            return new CancellationTokenSource();
        var wait = end - time.GetUtcNow();
        return new CancellationTokenSource(wait > TimeSpan.Zero ? LongWait.Capped(wait) : TimeSpan.Zero, time);
    }
}
