using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>A task as a proxy upstream. It has its own connection pool, which is closed when it is removed.</summary>
internal sealed class Backend(TaskId id, IPAddress address, IPAddress? source, TimeProvider time)
{
    /// <summary>Allows two retransmissions of a lost SYN.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3.5);

    /// <summary>The pool must close an idle connection before the task does, or a POST sent just then would fail. The
    /// pool checks every second, and the keep-alive timeout is 2 s in Gunicorn and 5 s in Node.js.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMilliseconds(900);

    /// <summary>A suspended task resumes after this time at the latest, even if the managers are unreachable.</summary>
    private static readonly TimeSpan SuspensionLease = TimeSpan.FromSeconds(30);

    private readonly long _addedAt = time.GetTimestamp();
    private readonly Lock _lock = new();
    private volatile HttpMessageInvoker? _client;
    private volatile Origin? _origin;
    private bool _isClosed;
    private int _active;

    /// <summary>From the newest configuration, because the task's port and revision can change.</summary>
    public ProxyTask Spec { get; set; } = new() { Id = id, Address = "" };

    public IPAddress? Source => source;

    public ulong Hash { get; } = StableHash.Of(id.Value);

    public CircuitBreaker Breaker { get; } = new(time.TimestampFrequency);

    /// <summary>The task has responded to a request of the gateway without TLS.</summary>
    public bool HasServedPlainHttp { get; set; }

    public int Active => Volatile.Read(ref _active);

    /// <summary>
    /// Whether the task is being suspended, as for a backup, so that a request would delay it or be aborted. The lease
    /// starts when this object is created, because each suspension first removes the task's previous backend.
    /// </summary>
    public bool IsSuspended(long now) => Spec.IsSuspended && time.GetElapsedTime(_addedAt, now) < SuspensionLease;

    /// <returns>the client for one request, or null once closed; <see cref="Leave"/> must follow either way</returns>
    public HttpMessageInvoker? Enter()
    {
        Interlocked.Increment(ref _active);
        if (_client is { } client)
            return client;
        lock (_lock)
            return _isClosed ? null : _client ??= CreateClient();
    }

    public void Leave() => Interlocked.Decrement(ref _active);

    /// <summary>Closes idle connections now, and each busy one when its request has ended.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            _client?.Dispose();
            _client = null;
        }
    }

    /// <returns><c>http://ADDRESS:PORT</c>, or the same with <c>https</c></returns>
    public string OriginOf(int port, bool usesTls = false)
    {
        if (_origin is not { } origin || origin.Port != port || origin.UsesTls != usesTls)
            _origin = origin = new(port, usesTls, $"{(usesTls ? "https" : "http")}://{new IPEndPoint(address, port)}");
        return origin.Url;
    }

    [SuppressMessage("Security", "CA5359", Justification = "A task is identified by its address.")]
    private TaskHttpClient CreateClient() => new(new SocketsHttpHandler
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null, // trace headers pass unchanged
        EnableMultipleHttp2Connections = true,
        PooledConnectionIdleTimeout = IdleTimeout,
        MaxResponseHeadersLength = 128, // KiB
        MaxResponseDrainSize = 0, // the connection of an abandoned stream closes at once
        RequestHeaderEncodingSelector = SentRequests.SelectEncoding,
        ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        ConnectCallback = ConnectAsync,
        SslOptions =
        {
            RemoteCertificateValidationCallback = static (_, _, _, _) => true,

            // A task's certificate must not make the proxy fetch a URL.
            CertificateChainPolicy = CertificateCheck.OfflinePolicy(),
        },
    });

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
    {
        using var deadline = new Deadline(ConnectTimeout, time, ct);
        try
        {
            var task = new IPEndPoint(address, context.DnsEndPoint.Port);
            return await ProxySockets.ConnectAsync(task, source, deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }

    private sealed record Origin(int Port, bool UsesTls, string Url);
}
