using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Transport;

/// <summary>Opens connections to managers, for HTTP clients: every failure is a <see cref="PeerException"/>.</summary>
public sealed class ClusterConnector
{
    /// <summary>For the TCP connection and the handshake together.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);

    /// <summary>A user waits for a join, and no loop retries it.</summary>
    private static readonly TimeSpan JoinHandshakeTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MinPing = TimeSpan.FromSeconds(1);

    private readonly Func<Action<PeerException>, SslClientAuthenticationOptions> _createOptions;

    private ClusterConnector(Func<Action<PeerException>, SslClientAuthenticationOptions> createOptions) =>
        _createOptions = createOptions;

    private Action<Socket>? OnConnected { get; init; }

    /// <summary>The time for the handshake alone, after the TCP connection; null if both share one timeout.</summary>
    private TimeSpan? HandshakeTimeout { get; init; }

    public static ClusterConnector ForNode(LiveIdentity identity, TimeProvider clock) => new(onRejected =>
    {
        var current = identity.Current;
        if (clock.GetUtcNow() > current.Validity.NotAfter)
            throw new PeerException(
                PeerProblem.OwnCertificateExpired,
                $"this node's certificate expired at {Validity.Text(current.Validity.NotAfter)}, and the time on this "
                + $"host is {Validity.Text(clock.GetUtcNow())}: correct the clock if it is wrong, or leave the cluster "
                + "and join again");
        return TlsPolicy.ForClient(current, clock, onRejected);
    });

    /// <summary>Connects as a joining host, which knows the CA but has no certificate.</summary>
    public static ClusterConnector ForJoining(X509Certificate2 ca, TimeProvider clock) =>
        new(onRejected => TlsPolicy.ForJoining(ca, clock, onRejected)) { HandshakeTimeout = JoinHandshakeTimeout };

    /// <summary>Connects as a joining host that does not know the CA yet.</summary>
    public static ClusterConnector ForFetchingCa() =>
        new(_ => TlsPolicy.Unverified()) { HandshakeTimeout = JoinHandshakeTimeout };

    public static ClusterConnector Unverified() => new(_ => TlsPolicy.Unverified());

    /// <summary>A copy that reports the socket of each new connection. The connection keeps owning it.</summary>
    public ClusterConnector Observed(Action<Socket> onConnected) => new(_createOptions) { OnConnected = onConnected };

    /// <summary>A handler for HTTP/2 to <c>https://ip:port</c>; the caller disposes it.</summary>
    /// <remarks>Failures are wrapped; unwrap them with <see cref="PeerException.FindIn"/>.</remarks>
    public SocketsHttpHandler CreateHandler(TimeSpan? connectTimeout = null) => new()
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ConnectTimeout = ConnectTimeout + (HandshakeTimeout ?? TimeSpan.Zero) + TimeSpan.FromSeconds(1),
        // The handler takes a connected SslStream as it is.
        ConnectCallback = async (context, ct) => await ConnectAsync(
            context.DnsEndPoint, connectTimeout ?? ConnectTimeout, ct),
    };

    /// <summary>A client for short calls over HTTP/2; the caller disposes it.</summary>
    public HttpClient CreateClient(
        TimeSpan timeout, int maxResponseBytes = int.MaxValue, TimeSpan? connectionLifetime = null)
    {
        var handler = CreateHandler();
        handler.PooledConnectionLifetime = connectionLifetime ?? Timeout.InfiniteTimeSpan;
        return new HttpClient(handler)
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Timeout = timeout,
            MaxResponseContentBufferSize = maxResponseBytes,
        };
    }

    /// <summary>A client for long-lived calls over one HTTP/2 connection; the caller disposes it.</summary>
    /// <param name="address"><c>ip:port</c></param>
    /// <param name="ping">the keep-alive ping interval and timeout; at least one second is used</param>
    /// <param name="connectTimeout">null = <see cref="ConnectTimeout"/></param>
    /// <param name="windowBytes">initial flow control window of each response</param>
    public HttpClient CreateStreamingClient(
        string address, TimeSpan ping, TimeSpan? connectTimeout = null, int windowBytes = ushort.MaxValue)
    {
        var handler = CreateHandler(connectTimeout);
        handler.InitialHttp2StreamWindowSize = windowBytes;
        handler.KeepAlivePingDelay = ping < MinPing ? MinPing : ping;
        handler.KeepAlivePingTimeout = handler.KeepAlivePingDelay;
        handler.KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests;
        return new HttpClient(handler)
        {
            BaseAddress = new Uri($"https://{address}"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>A request for a client of <see cref="CreateStreamingClient"/>. It must use HTTP/2.</summary>
    public static HttpRequestMessage Request(HttpMethod method, string path, HttpContent? content = null) =>
        new(method, new Uri(path, UriKind.Relative))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };

    /// <exception cref="PeerException">for any failure but a cancelled <paramref name="ct"/></exception>
    public Task<SslStream> ConnectAsync(DnsEndPoint manager, CancellationToken ct) =>
        ConnectAsync(manager, ConnectTimeout, ct);

    private async Task<SslStream> ConnectAsync(DnsEndPoint manager, TimeSpan limit, CancellationToken ct)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(limit);
        PeerException? rejection = null;
        var options = _createOptions(problem => rejection = problem);
        var peer = $"{manager.Host}:{manager.Port}";
        var isConnected = false;
        try
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectOrDisposeAsync(manager, timeout.Token);
            isConnected = true;
            if (HandshakeTimeout is { } handshakeLimit)
                timeout.CancelAfter(limit = handshakeLimit);
            return await HandshakeAsync(socket, options, timeout.Token);
        }
        catch (SocketException e)
        {
            throw new PeerException(PeerProblem.Unreachable, $"cannot reach the manager at {peer}: {e.Message}", e);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            var cause = isConnected ? "it accepts connections, but may be overloaded: " : "";
            throw new PeerException(
                PeerProblem.Unreachable,
                $"cannot reach the manager at {peer}: {cause}no response within {limit.TotalSeconds:0.#} s", e);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw rejection is null
                ? new PeerException(
                    PeerProblem.NotAManager, $"the server at {peer} did not respond as a manager: {e.Message}", e)
                : new PeerException(rejection.Problem, $"cannot verify the manager at {peer}: {rejection.Message}", e);
        }
    }

    private async Task<SslStream> HandshakeAsync(
        Socket socket, SslClientAuthenticationOptions options, CancellationToken ct)
    {
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            await stream.AuthenticateAsClientAsync(options, ct);
            OnConnected?.Invoke(socket);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }
}
