using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>One proxied HTTP request and its outcome. Reused for the next request of its connection.</summary>
internal sealed class Exchange
{
    private readonly DefaultHttpContext _http = new();
    private long _responded;

    public Exchange(ClientConnection connection, ProxyLimits limits, TimeProvider time)
    {
        (Connection, Time, Client) = (connection, time, connection.Peer);
        (Outgoing, Selector, Attempt) = (new(this, limits), new(this), new(this));
    }

    public ClientConnection Connection { get; }

    public TimeProvider Time { get; }

    public HttpContext Http => _http;

    public OutgoingRequest Outgoing { get; }

    public BackendSelector Selector { get; }

    public ForwardAttempt Attempt { get; }

    /// <summary>The path and query as the client sent them.</summary>
    public string Target { get; set; } = "";

    /// <summary><see cref="Target"/> without a stripped prefix.</summary>
    public string ForwardedTarget { get; set; } = "";

    /// <summary>The peer, or the client that a trusted proxy reports.</summary>
    public RemoteClient Client { get; set; }

    public bool IsFromTrustedProxy { get; set; }

    /// <summary>The client uses HTTPS, to this proxy or to a trusted one before it.</summary>
    public bool IsHttps { get; set; }

    /// <summary>Null if the request matches no service.</summary>
    public Upstream? Upstream { get; set; }

    /// <summary>Null in the service mesh, which carries the calls between services.</summary>
    public GatewayRoute? Route { get; set; }

    /// <summary>The revisions that may receive the request; null if all tasks share <see cref="Route"/>.</summary>
    public RevisionAdmission? Revisions { get; set; }

    /// <summary>The route as the revision of the last attempt's task has it: with its port, prefix and headers.
    /// </summary>
    public GatewayRoute? BackendRoute { get => field ?? Route; private set; }

    /// <summary>Null in the gateway, which serves domains, and for a container that is not a task.</summary>
    public ProxyCaller? Caller { get; set; }

    /// <summary>The Kubernetes Service address and port that the caller connected to; null for any other.</summary>
    public MeshAlias? Alias { get; set; }

    /// <summary>The name that basic authentication has verified.</summary>
    public string? User { get; set; }

    /// <summary>The headers and cookies from forward authentication; null if the route does not use it.</summary>
    public AuthResult? Approval { get; set; }

    /// <summary>0 for the inferred port of each task.</summary>
    public int Port => BackendRoute?.Spec.Port ?? Alias?.TargetPort ?? Connection.Destination!.Port;

    public string CallerId => Route is not null
        ? RequestCounters.GatewayCaller
        : Caller?.Service.Value ?? RequestCounters.UnknownCaller;

    /// <summary>The task of the last attempt.</summary>
    public Backend? Backend { get; private set; }

    /// <summary>Follows the service's configuration while it is null. The first policy is then kept.</summary>
    public HoldPolicy? HoldPolicy { get => field ??= Upstream!.Service.Http.Hold; private set; }

    /// <summary>The request's queue state; null unless it has had to wait for a ready task.</summary>
    public RequestHold? Hold { get; set; }

    public int AttemptCount { get; set; }

    public int Status { get; private set; }

    /// <summary>Why the request failed, if the status of a task's response does not show it.</summary>
    public string? Error { get; private set; }

    /// <summary>The response began successfully, and then ended in a server error.</summary>
    public bool HasFailedLate { get; private set; }

    /// <summary>The request was rejected by a rate or concurrency limit.</summary>
    public bool IsLimited { get; private set; }

    /// <summary>The time to the response headers.</summary>
    public TimeSpan Latency => Time.GetElapsedTime(BeganAt, _responded);

    public TimeSpan Duration => Time.GetElapsedTime(BeganAt);

    public long BeganAt { get; private set; }

    public void Begin(IFeatureCollection features)
    {
        _http.Initialize(features);
        BeganAt = Time.GetTimestamp();
        Client = Connection.Peer;
        IsHttps = Connection.Kind == ListenerKind.Https;
    }

    /// <summary>Prepares the request for the task of the next attempt.</summary>
    public void DirectTo(Backend backend)
    {
        Backend = backend;
        if (Revisions?.DestinationOf(backend) is not { } destination)
            return;
        (BackendRoute, ForwardedTarget) = (destination.Route, destination.Route.Forwarded(Target));
        destination.Identity.ApplyTo(this);
    }

    public void End()
    {
        _http.Uninitialize();
        Target = ForwardedTarget = "";
        (HoldPolicy, Hold, Approval, Revisions, BackendRoute) = (null, null, null, null, null);
        (Upstream, Route, Caller, Alias, Backend, User, Error) = (null, null, null, null, null, null, null);
        (AttemptCount, Status, IsFromTrustedProxy, HasFailedLate, IsLimited) = (0, 0, false, false, false);
    }

    /// <summary>Announces the end of the connection: by <c>Connection: close</c>, or by a GOAWAY frame.</summary>
    public void CloseAfterResponse() =>
        _http.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();

    public void Respond(int status, bool isRelayed = false)
    {
        (Status, _responded) = (status, Time.GetTimestamp());
        Hold?.Release();
        if (BackendRoute?.Policy.ResponseHeaders is not { } headers)
            return;
        foreach (var header in headers)
            if (header.Value.Length == 0)
                _http.Response.Headers.Remove(header.Name);
            else
                _http.Response.Headers[header.Name] = header.Value;
        // A route's cache lifetime is meant for its content, not for errors or the redirect to a sign-in page.
        if ((isRelayed || status >= (int)HttpStatusCode.BadRequest) && headers.Any(SetsCaching))
            _http.Response.Headers.CacheControl = "no-store";
        if (Approval is { Cookies.Count: > 0 })
            _http.Response.Headers.SetCookie = StringValues.Concat(_http.Response.Headers.SetCookie, Approval.Cookies);
    }

    /// <param name="status">recorded only if no response has begun</param>
    public void Fail(int status, string error)
    {
        Error = error;
        if (Status == 0)
            (Status, _responded) = (status, Time.GetTimestamp());
        else
            HasFailedLate = true;
    }

    /// <summary>Responds without a task: with the proxy's own text, or a relayed forward-auth denial.</summary>
    public async Task ReplyAsync(LocalReply reply)
    {
        var response = _http.Response;
        response.Clear();
        response.StatusCode = reply.Status;
        var isError = reply.Status >= (int)HttpStatusCode.BadRequest;
        var body = reply.Relayed?.Body ?? Encoding.ASCII.GetBytes(isError ? $"{reply.Text}\n" : reply.Text);
        response.ContentLength = body.Length;
        response.ContentType = "text/plain";
        foreach (var header in reply.Relayed?.Headers ?? [])
            response.Headers[header.Name] = header.Values;
        if (reply.Header is var (name, value))
            response.Headers[name] = value;
        if (reply.Closes && !HttpProtocol.IsHttp2(_http.Request.Protocol))
            response.Headers.Connection = "close";
        (Error, IsLimited) = (isError ? reply.Text : null, reply.IsLimit);
        Respond(reply.Status, isRelayed: reply.Relayed is not null);
        if (Route?.Rules.Pages?.For(reply) is { } page)
            await ErrorPages.WriteAsync(response, page);
        else
            await response.Body.WriteAsync(body);
    }

    private static bool SetsCaching(GatewayHeader header) =>
        header.Value.Length > 0 && header.Name.Equals("Cache-Control", StringComparison.OrdinalIgnoreCase);
}
