using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Api.Events;

/// <summary>Streams the cluster's live and past events, merged with Docker engine events.</summary>
internal sealed class EventEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/events", StreamAsync).Requires(Verb.Read, "event");

    private async Task StreamAsync(HttpContext http)
    {
        using var writer = new EventWriter(http);
        if (EngineEventFollower.IsRequested(http, context.Engines.For(http), ListFilters.Unchecked(http)))
            await StreamMergedEventsAsync(http, writer);
        else
            await StreamClusterEventsAsync(http, writer);
    }

    private Task StreamClusterEventsAsync(HttpContext http, EventWriter writer) =>
        context.WhileManagerAsync(http, (manager, ct) => WriteClusterEventsAsync(http, manager, writer, ct));

    /// <summary>Streams the events of the cluster and the engines until both end, or until one fails.</summary>
    private async Task StreamMergedEventsAsync(HttpContext http, EventWriter writer)
    {
        using var stopEngines = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        var engines = new EngineEventFollower(http, context, item => writer.WriteAsync(
            buffer => Respond.Write(buffer, item, JsonTreeContext.Default.JsonNode), stopEngines.Token));
        var (clusterEvents, engineEvents) = (Task.CompletedTask, Task.CompletedTask);
        try
        {
            await engines.StartAsync(stopEngines.Token);
            clusterEvents = context.Manager is null ? writer.BeginAsync() : StreamClusterEventsAsync(http, writer);
            engineEvents = engines.RunAsync(stopEngines.Token);
            await foreach (var source in Task.WhenEach(clusterEvents, engineEvents))
                await source;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            await stopEngines.CancelAsync();
            if (!clusterEvents.IsCompleted)
                http.Abort(); // the cluster's stream ends only with the request
            throw;
        }
        finally
        {
            await stopEngines.CancelAndWaitAsync(clusterEvents, engineEvents);
            await engines.WaitForReadersAsync();
        }
    }

    private static async Task WriteClusterEventsAsync(
        HttpContext http, ManagerContext manager, EventWriter writer, CancellationToken ct)
    {
        var filter = new EventFilter(ListFilters.Of(http, EventFilter.Keys), http.Flag("tasks"));
        var (since, until) = (http.Timestamp("since"), http.Timestamp("until"));
        using var end = EndAt(until, manager.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, end.Token);
        var cursor = http.Cursor("after")
            ?? (since is null ? EventCursor.After(manager.State.Index) : EventCursor.Start);
        await writer.BeginAsync();
        if (manager.Store.Current.Events is var log && log.LastDropped.IsAfter(cursor))
        {
            await foreach (var events in new PastEvents(manager, log, since, until).ReadAsync(cursor, ct).Chunk(256))
                await WriteAsync(events);
            cursor = log.LastDropped;
        }
        try
        {
            await foreach (var events in EventStream.FollowAsync(manager, cursor, stop.Token))
                await WriteAsync(events);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The requested end time was reached.
        }

        Task WriteAsync(IEnumerable<EventDto> events) => writer.WriteAsync(buffer =>
        {
            foreach (var item in events.Where(item => IsWithin(item, since, until)).Select(Shown).Where(IsWanted))
                Respond.Write(buffer, item, WireJson.Default.EventDto);
        }, http.RequestAborted);

        // Before the filter, which must not confirm a guess.
        EventDto Shown(EventDto item)
        {
            if (ErrorOutputFilter.Applies(http))
                item.Actor.Attributes = ErrorOutput.Hide(item.Actor.Attributes);
            return item;
        }

        bool IsWanted(EventDto item) => filter.Matches(item) || (item.Type == EventMapper.Daemon && http.Flag("gaps"));
    }

    private static bool IsWithin(EventDto item, DateTimeOffset? since, DateTimeOffset? until) =>
        (since is null || item.TimeNano >= Wire.Nanoseconds(since.Value - DateTimeOffset.UnixEpoch))
        && (until is null || item.Type == EventMapper.Daemon // the notice of a gap in the history
            || item.TimeNano <= Wire.Nanoseconds(until.Value - DateTimeOffset.UnixEpoch));

    /// <summary>Cancels at the given time, or never if it is null.</summary>
    private static CancellationTokenSource EndAt(DateTimeOffset? until, TimeProvider time)
    {
        if (until is not { } end)
            return new CancellationTokenSource();
        var wait = end - time.GetUtcNow();
        return new CancellationTokenSource(wait > TimeSpan.Zero ? LongDelay.Capped(wait) : TimeSpan.Zero, time);
    }
}
