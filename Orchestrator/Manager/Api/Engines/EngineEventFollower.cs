using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Streams <c>/events</c> to a client from the engines in scope: this host's or the cluster's.</summary>
/// <param name="send">may be called concurrently</param>
internal sealed class EngineEventFollower(HttpContext http, ApiContext context, Func<JsonNode, Task> send)
{
    /// <summary>How soon the events of a node that joins or returns are followed.</summary>
    private static readonly TimeSpan RescanInterval = TimeSpan.FromSeconds(2);

    private readonly Dictionary<NodeEngine, (Task Reading, Cursor Cursor)> _followed = [];

    /// <summary>Whether to include engine events. The Docker socket that tasks mount always includes them. The daemon's
    /// API socket does so only on request, because released clients expect only cluster events there.</summary>
    public static bool IsRequested(HttpContext http, EngineView scope, ListFilters filters) =>
        !scope.Engines.IsEmpty && Caller.Of(http).Has(new Permission(Verb.Read, "engine"))
        && (RawConnection.KindOf(http) != ApiSocketKind.Daemon || SelectsEngineEvents(http, filters));

    /// <summary>Returns once the engines have responded, so the client misses no event of its next request.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        var scope = context.Engines.For(http);
        var started = Task.WhenAll(scope.Engines.Select(engine => Follow(scope, engine, ct).Started.Task));
        await started.WaitAsync(scope.IsCluster ? EngineView.ListTimeout : NodeEngine.PingTimeout, context.Time, ct)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!scope.IsCluster && _followed[scope.Local].Cursor.Error is { } error)
            throw error;
    }

    /// <summary>Outside a cluster, ends when the engine disconnects. In one, reconnects until <c>until</c>.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var until = http.Timestamp("until") ?? DateTimeOffset.MaxValue;
        while (context.Engines.For(http) is { IsCluster: true } scope && context.Time.GetUtcNow() < until)
        {
            foreach (var engine in scope.Engines.Where(engine => !engine.Node!.IsDown))
                if (!_followed.TryGetValue(engine, out var followed) || followed.Reading.IsCompleted)
                    Follow(scope, engine, ct);
            await Task.Delay(RescanInterval, context.Time, ct);
        }
        await WaitForReadersAsync();
        if (_followed.Values.Any(followed => followed.Cursor.Error is not null) && !context.Engines.For(http).IsCluster)
            http.Abort();
    }

    public Task WaitForReadersAsync() => Task.WhenAll(_followed.Values.Select(followed => followed.Reading));

    private static bool SelectsEngineEvents(HttpContext http, ListFilters filters)
    {
        if (filters["type"].Any(type => type is "container" or "image") || filters["scope"].Contains("local"))
            return true;
        if (filters["container"].Count + filters["image"].Count > 0)
            return true;
        // Docker's clients follow their containers by label. swarmnet's CLI also sends the query parameter "tasks".
        return filters["label"].Count > 0 && filters["type"].Count == 0 && !http.Flag("tasks");
    }

    private Cursor Follow(EngineView scope, NodeEngine engine, CancellationToken ct)
    {
        var cursor = _followed.GetValueOrDefault(engine).Cursor ?? new Cursor();
        _followed[engine] = (ReadAsync(scope, engine, cursor, ct), cursor);
        return cursor;
    }

    private async Task ReadAsync(EngineView scope, NodeEngine engine, Cursor cursor, CancellationToken ct)
    {
        try
        {
            var path = RequestPathOf(cursor);
            using var request = await engine.CreateRequestAsync(HttpMethod.Get, path, http.Version(), ct);
            using var response = await engine.SendAsync(request, ct);
            await NodeEngine.RequireSuccessAsync(response, ct);
            cursor.Started.TrySetResult();
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(ct));
            while (await lines.ReadLineAsync(ct) is { } line)
                if (line.Length > 0 && JsonNode.Parse(line) is { } message)
                {
                    cursor.Nanoseconds = message.Number("timeNano");
                    await DecorateAsync(scope, engine, message, ct);
                    await send(message);
                }
        }
        catch (Exception e) when (e is ApiException or IOException or HttpRequestException or JsonException
            or OperationCanceledException or ObjectDisposedException)
        {
            cursor.Error = e as ApiException ?? ApiException.Unavailable($"{engine.Name}: {e.Message}");
        }
        finally
        {
            cursor.Started.TrySetResult();
        }
    }

    /// <summary>After a reconnection, resumes after the last event.</summary>
    private string RequestPathOf(Cursor cursor)
    {
        if (cursor.Nanoseconds == 0)
            return http.Target();
        var (seconds, nanoseconds) = Math.DivRem(cursor.Nanoseconds + 1, 1_000_000_000);
        return "/events" + QueryString.Create(http.Request.Query.Where(argument => argument.Key != "since"))
            .Add("since", $"{seconds}.{nanoseconds:D9}").ToUriComponent();
    }

    private static async Task DecorateAsync(EngineView scope, NodeEngine engine, JsonNode message, CancellationToken ct)
    {
        if (message.Field("Actor") is not JsonObject actor)
            return;
        SecretRedaction.RedactEvent(message);
        if (message.Text("Type") == "network")
            actor["ID"] = await NetworkIds.ToClientAsync(scope, engine, actor.Text("ID"), ct);
        if (scope.IsCluster && actor.Field("Attributes") is JsonObject attributes)
            (attributes["node.name"], attributes["node.id"]) = (engine.Name, engine.Node!.Key);
    }

    private sealed class Cursor
    {
        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The engine's time of its last event; 0 before the first.</summary>
        public long Nanoseconds { get; set; }

        public ApiException? Error { get; set; }
    }
}
