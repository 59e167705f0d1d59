using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Client.Transport;

/// <summary>Opens connections to the daemon, and turns connection failures into readable errors.</summary>
internal static class ApiConnection
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The kernel accepts a connection also for a slow daemon, so only a wrong address or a dead host takes
    /// this long. The TLS handshake has the time of a whole request.</summary>
    private static readonly TimeSpan TcpTimeout = TimeSpan.FromSeconds(8);

    public static HttpMessageInvoker Open(ApiAddress address)
    {
        if (address.Transport is { } shared)
            return new HttpMessageInvoker(shared, disposeHandler: false);
        var handler = address.SocketPath is { } path ? OverStream(() => Connect(path)) : NewHandler(connect: null);
        return new HttpMessageInvoker(address.Decorate(handler));
    }

    /// <summary>A connection to a Unix socket, without HTTP.</summary>
    public static Stream OpenRaw(ApiAddress address)
    {
        try
        {
            return Connect(address.SocketPath!);
        }
        catch (SocketException e)
        {
            throw Translate(address, e);
        }
    }

    public static HttpMessageHandler OverStream(Func<Stream> connect) => NewHandler((_, _) => new(connect()));

    public static HttpMessageHandler OverStream(Func<CancellationToken, Task<Stream>> connect) =>
        NewHandler((_, ct) => new(connect(ct)));

    public static HttpMessageHandler OverTls(TlsTarget target, TimeProvider clock)
    {
        var handler = NewHandler((request, ct) => ConnectAsync(request.DnsEndPoint, ct));
        handler.ConnectTimeout = FailoverHandler.ProbeTimeout;
        handler.SslOptions.CertificateChainPolicy = TrustPolicy(target.CaCertificate);
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
            errors == SslPolicyErrors.None ? true : throw Untrusted(chain, errors);
        if (target.Certificate is not null)
            handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(
                X509Certificate2.CreateFromPem(target.Certificate, target.Key), null, offline: true);
        return new FailoverHandler(target, handler, clock);
    }

    /// <summary>Connects to a Docker engine, whose certificate must match the host. All arguments are PEM.</summary>
    /// <exception cref="CryptographicException">the certificates or the key cannot be read</exception>
    public static HttpMessageHandler ToEngine(string caCertificate, string certificate, string key)
    {
        var trust = TrustPolicy(caCertificate);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificate);
        var identity = SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPem(certificate, key), chain, offline: true);
        return NewHandler(async (request, ct) =>
        {
            var stream = new SslStream(await ConnectAsync(request.DnsEndPoint, ct));
            try
            {
                await stream.AuthenticateAsClientAsync(
                    new SslClientAuthenticationOptions
                    {
                        TargetHost = request.DnsEndPoint.Host.Trim('[', ']'), CertificateChainPolicy = trust,
                        ClientCertificateContext = identity,
                    },
                    ct);
                return stream;
            }
            catch
            {
                await stream.DisposeAsync();
                throw;
            }
        });
    }

    private static X509ChainPolicy TrustPolicy(string caCertificate)
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.ImportFromPem(caCertificate);
        return trust;
    }

    private static CryptographicException Untrusted(X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
            return new("the certificate is not that of a swarmnet manager");
        return chain?.ChainStatus is [{ Status: X509ChainStatusFlags.NotTimeValid }, ..]
            ? new("the manager's certificate has expired or is not yet valid: check the clocks")
            : new("the manager's certificate is signed by an unknown CA");
    }

    private static SocketsHttpHandler NewHandler(
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? connect) => new()
    {
        ConnectCallback = connect,
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ConnectTimeout = ConnectTimeout,
        // Longer than a manager waits for a leader before it rejects an upload.
        Expect100ContinueTimeout = TimeSpan.FromSeconds(15),
        ActivityHeadersPropagator = null,
    };

    /// <summary>TCP keepalive ends an idle stream 20 s after its manager has become unreachable.</summary>
    private static async ValueTask<Stream> ConnectAsync(DnsEndPoint manager, CancellationToken ct)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var deadline = new Deadline(TcpTimeout, TimeProvider.System, ct);
        try
        {
            await socket.ConnectAsync(manager, deadline.Token);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 10);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 2);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 5);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            if (deadline.HasExpired)
                throw new SocketException((int)SocketError.TimedOut);
            throw;
        }
    }

    private static NetworkStream Connect(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            // Limits the connect call if the daemon has stopped accepting connections.
            socket.SendTimeout = (int)ConnectTimeout.TotalMilliseconds;
            socket.Connect(new UnixDomainSocketEndPoint(path));
            socket.SendTimeout = 0;
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static CliException Translate(ApiAddress address, Exception error)
    {
        if (address.Transport is not null && error is not TimeoutException)
            return CliException.Transient(
                ExitCode.Unreachable, "the connection to the daemon failed",
                $"at {address}: {error.GetBaseException().Message}");
        var cause = error as SocketException ?? error.GetBaseException() as SocketException;
        return cause?.SocketErrorCode switch
        {
            SocketError.AccessDenied => CliException.Transient(
                ExitCode.Unreachable,
                "permission denied on the daemon's socket",
                $"at {address}",
                "Run the command as root (sudo swarmnet …), or give your group access to the socket."),
            SocketError.ConnectionRefused or SocketError.AddressNotAvailable or SocketError.HostNotFound
                or SocketError.NetworkUnreachable or SocketError.HostUnreachable =>
                    NotRunning(address, ReasonOf(address, cause)),
            SocketError.WouldBlock => NotAccepting(address),
            _ when cause is null && error is TimeoutException => Unresponsive(address, error.Message),
            _ when address.IsTcp => CliException.Transient(
                ExitCode.Unreachable, "the daemon closed the connection", $"at {address}: {(cause ?? error).Message}",
                "If this port uses TLS, import a context, or set SWARMNET_CA_CERT and SWARMNET_TOKEN."),
            _ => NotRunning(address, (cause ?? error).Message),
        };
    }

    public static CliException NotAccepting(ApiAddress address) =>
        Unresponsive(address, $"the daemon accepted no connection within {ConnectTimeout.TotalSeconds:0} seconds");

    private static CliException Unresponsive(ApiAddress address, string message) => CliException.Transient(
        ExitCode.NotConverged, message, $"at {address}", address.Transport is null
            ? "Check the daemon's log: journalctl -u swarmnet"
            : "The host may be down or overloaded. If you can log in to it, see: journalctl -u swarmnet");

    /// <summary>The runtime reports a missing socket file as "cannot assign requested address".</summary>
    private static string ReasonOf(ApiAddress address, SocketException cause) =>
        address.SocketPath is not null && cause.SocketErrorCode == SocketError.AddressNotAvailable ? "no such socket"
            : cause.Message;

    private static CliException NotRunning(ApiAddress address, string reason) => CliException.Transient(
        ExitCode.Unreachable,
        "cannot reach the swarmnet daemon: is it running?",
        $"at {address}: {reason}",
        "Start it with \"systemctl start swarmnet\" or \"swarmnet daemon\",\n"
        + $"or select another daemon with -H unix:///path.sock, -H tcp://host:port or {ApiAddress.Variable}.");
}
