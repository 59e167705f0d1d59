using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Streams <c>/events</c> to a client from the engines in scope: this host's or the cluster's.</summary>
/// <param name="send">may be called concurrently</param>
internal sealed class EngineEventFollower(HttpContext http, ApiContext context, Func<JsonNode, Task> send)
{
    /// <summary>How soon the events of a node that joins or returns are followed.</summary>
    private static readonly TimeSpan RescanInterval = TimeSpan.FromSeconds(2);

    /// <summary>The actions that containers have, and no object of the cluster.</summary>
    private static readonly ImmutableArray<string> ContainerActions =
    [
        "attach", "commit", "copy", "destroy", "detach", "die", "exec_create", "exec_detach", "exec_die", "exec_start",
        "export", "health_status", "kill", "oom", "pause", "rename", "resize", "restart", "stop", "top", "unpause",
    ];

    private readonly Dictionary<NodeEngine, Subscription> _subscriptions = [];

    /// <summary>Whether to include engine events. The Docker socket that tasks mount always includes them. The daemon's
    /// API socket does so only on request, because released clients expect only cluster events there.</summary>
    public static bool IsRequested(HttpContext http, EngineView scope, ListFilters filters) =>
        !scope.Engines.IsEmpty && Caller.Of(http).Has(new Permission(Verb.Read, "engine"))
        && (RawConnection.KindOf(http) != ApiSocketKind.Daemon || SelectsEngineEvents(http, filters));

    /// <summary>Returns once the engines have responded, so the client misses no event of its next request.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        var scope = context.Engines.For(http);
        var timeout = scope.IsCluster ? EngineView.ListTimeout : NodeEngine.PingTimeout;
        await Task.WhenAll(scope.Engines.Select(engine => Subscribe(scope, engine, ct).Started.Task))
            .WaitAsync(timeout, context.Time, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // In a cluster, a failed engine is retried later. A host's only engine fails the request.
        if (!scope.IsCluster && _subscriptions[scope.Local].Error is { } error)
            throw error;
    }

    /// <summary>Outside a cluster, ends when the engine disconnects. In one, reconnects until <c>until</c>.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await ResubscribeWhileInClusterAsync(http.Timestamp("until") ?? DateTimeOffset.MaxValue, ct);
        await WaitForReadersAsync();
        var hasFailed = _subscriptions.Values.Any(subscription => subscription.Error is not null);
        if (hasFailed && !context.Engines.For(http).IsCluster)
            http.Abort(); // a stream that was cut off must not look complete
    }

    public Task WaitForReadersAsync() => Task.WhenAll(_subscriptions.Values.Select(one => one.Reading));

    private async Task ResubscribeWhileInClusterAsync(DateTimeOffset until, CancellationToken ct)
    {
        while (context.Engines.For(http) is { IsCluster: true } scope && context.Time.GetUtcNow() < until)
        {
            foreach (var engine in scope.Engines.Where(engine => !engine.Node!.IsDown))
                if (!_subscriptions.TryGetValue(engine, out var subscription) || subscription.Reading.IsCompleted)
                    Subscribe(scope, engine, ct);
            await Task.Delay(RescanInterval, context.Time, ct);
        }
    }

    private static bool SelectsEngineEvents(HttpContext http, ListFilters filters)
    {
        if (filters["type"].Any(type => type is "container" or "image") || filters["scope"].Contains("local"))
            return true;
        if (filters["container"].Count + filters["image"].Count > 0)
            return true;
        if (filters["type"].Count > 0 || http.Flag("tasks")) // only swarmnet's CLI sends "tasks"
            return false;
        // Docker's clients follow their containers by label. An action may have details: "health_status: healthy".
        return filters["label"].Count > 0
            || filters["event"].Any(action => ContainerActions.Contains(action.Split(':')[0]));
    }

    private Subscription Subscribe(EngineView scope, NodeEngine engine, CancellationToken ct)
    {
        var subscription = _subscriptions.GetValueOrDefault(engine) ?? new Subscription();
        subscription.Reading = ReadAsync(scope, engine, subscription, ct);
        return _subscriptions[engine] = subscription;
    }

    private async Task ReadAsync(EngineView scope, NodeEngine engine, Subscription subscription, CancellationToken ct)
    {
        try
        {
            var path = RequestPathAfter(subscription.LastEventNanoseconds);
            using var request = await engine.CreateRequestAsync(HttpMethod.Get, path, http.Version(), ct);
            using var response = await engine.SendAsync(request, ct);
            await NodeEngine.RequireSuccessAsync(response, ct);
            subscription.Started.TrySetResult();
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(ct));
            while (await lines.ReadLineAsync(ct) is { } line)
                if (line.Length > 0 && JsonNode.Parse(line) is { } message)
                {
                    subscription.LastEventNanoseconds = message.Number("timeNano");
                    await DecorateAsync(scope, engine, message, ct);
                    if (EngineCommands.AreHidden(http))
                        EngineCommands.HideInEvent(message);
                    await send(message);
                }
        }
        catch (Exception e) when (e is ApiException or IOException or HttpRequestException or JsonException
            or OperationCanceledException or ObjectDisposedException)
        {
            subscription.Error = e as ApiException ?? ApiException.Unavailable($"{engine.Name}: {e.Message}");
        }
        finally
        {
            subscription.Started.TrySetResult();
        }
    }

    /// <summary>After a reconnection, resumes after the last event.</summary>
    private string RequestPathAfter(long lastEventNanoseconds)
    {
        if (lastEventNanoseconds == 0)
            return http.Target();
        var (seconds, nanoseconds) = Math.DivRem(lastEventNanoseconds + 1, 1_000_000_000);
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

    /// <summary>The state of one engine's event stream, which survives reconnections.</summary>
    private sealed class Subscription
    {
        public Task Reading { get; set; } = Task.CompletedTask;

        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The engine's time of its last event; 0 before the first.</summary>
        public long LastEventNanoseconds { get; set; }

        public ApiException? Error { get; set; }
    }
}
