using Microsoft.Extensions.Primitives;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>An authentication service's denial, which is passed on to the client.</summary>
internal sealed record RelayedResponse(ImmutableArray<(string Name, StringValues Values)> Headers, byte[] Body);

/// <summary>A response that the proxy creates itself. Clients are untrusted, so it names no service or task.</summary>
internal sealed record LocalReply(int Status, string Text)
{
    public static readonly LocalReply InvalidTarget = new(400, "invalid request target");
    public static readonly LocalReply AmbiguousLength = new(400, "ambiguous message length") { Closes = true };
    public static readonly LocalReply InvalidBody = new(400, "invalid or incomplete request body") { Closes = true };
    public static readonly LocalReply DotSegment = new(400, "the path contains a dot segment");
    public static readonly LocalReply AmbiguousPath = new(400, "the path is ambiguous, or contains a dot segment");
    public static readonly LocalReply Forbidden = new(403, "this client is not allowed");
    public static readonly LocalReply NoRoute = new(404, "no route matches this host and path");
    public static readonly LocalReply BodyTimeout = new(408, "the request body timed out") { Closes = true };
    public static readonly LocalReply ClientClosed = new(499, "the client closed the connection") { Closes = true };
    public static readonly LocalReply ConnectFailed = new(502, "cannot connect to a task");
    public static readonly LocalReply InvalidResponse = new(502, "the task sent no valid response");
    public static readonly LocalReply NoTask = new(503, "no task is ready");
    public static readonly LocalReply AuthUnavailable = new(503, "the authentication service is unavailable");
    public static readonly LocalReply Maintenance = new(503, "the site is in maintenance");
    public static readonly LocalReply Timeout = new(504, "the task did not respond within --http-timeout");

    public static readonly LocalReply HandshakeFailed = new(
        502, "the TLS handshake with the task failed: if it serves plain HTTP, remove --domain-backend-tls");

    public static readonly LocalReply NotPlainHttp = new(
        502, "the task sent no valid response: if it serves HTTPS, add --domain-backend-tls");

    public static readonly LocalReply Unauthorized = new(401, "authentication required")
    {
        Header = ("WWW-Authenticate", "Basic realm=\"Restricted\", charset=\"UTF-8\""),
    };

    public static readonly LocalReply TooManyLogins = Limit(429, "too many login attempts", retrySeconds: 1);
    public static readonly LocalReply Overloaded = Limit(503, "too many concurrent requests", retrySeconds: 1);
    public static readonly LocalReply TooManyHeld =
        Limit(503, "too many requests are waiting for a task", retrySeconds: 5);

    public static readonly LocalReply HoldTimeout = new(504, "no task became ready in time")
    {
        Header = ("Retry-After", "5"),
    };

    public (string Name, string Value)? Header { get; init; }

    /// <summary>If set, it is sent, and the text is only logged.</summary>
    public RelayedResponse? Relayed { get; init; }

    public bool Closes { get; init; }

    /// <summary>The request exceeded a rate or concurrency limit.</summary>
    public bool IsLimit { get; init; }

    public bool IsServerError => Status >= 500;

    /// <summary>308, because clients repeat the method and the body.</summary>
    public static LocalReply Redirect(string location) => new(308, "") { Header = ("Location", location) };

    public static LocalReply RateLimited(TimeSpan wait) =>
        Limit(429, "rate limit exceeded", retrySeconds: (long)Math.Ceiling(wait.TotalSeconds));

    private static LocalReply Limit(int status, string text, long retrySeconds) =>
        new(status, text) { Header = ("Retry-After", $"{retrySeconds}"), IsLimit = true };
}
