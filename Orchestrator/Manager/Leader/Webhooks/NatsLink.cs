using System.Net.Security;
using System.Net.Sockets;
using NATS.Client.Core;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>
/// One connection to one NATS server, over a socket whose address was checked. It never reconnects: the client would
/// dial any address that a server announces, and would send buffered messages late.
/// </summary>
internal sealed class NatsLink : IAsyncDisposable
{
    public static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(5);

    private readonly SingleSocket _socket;
    private readonly NatsConnection _connection;
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _failure;

    public NatsLink(Socket socket, Uri server, NatsSettings settings)
    {
        _socket = new SingleSocket(socket);
        _connection = new NatsConnection(new NatsOpts
        {
            Url = $"{server.Scheme}://{server.Authority}",
            Name = "swarmnet",
            SocketConnectionFactory = _socket,
            ConnectTimeout = ConnectLimit,
            RequestTimeout = 2 * WebhookSender.Timeout, // the caller's limit comes first
            MaxReconnectRetry = 1,
            AuthOpts = new NatsAuthOpts
            {
                Token = OrNull(settings.Token), Username = OrNull(settings.User),
                Password = OrNull(settings.Password), Creds = OrNull(settings.Creds),
            },
            TlsOpts = settings.CaCertificate.Length == 0 ? NatsTlsOpts.Default : new NatsTlsOpts
            {
                Mode = TlsMode.Require,
                ConfigureClientAuthentication = options => TrustOnly(options, settings.CaCertificate),
            },
        });
        // A denied publish gets no reply, only an error on the connection.
        _connection.ServerError += (_, error) => Fail($"the NATS server reported: {error.Error}");
        _connection.ConnectionDisconnected += (_, _) => Fail($"the connection to {server.Authority} was lost");
    }

    public string? Failure => _failure;

    public bool IsOpen => Failure is null && _connection.ConnectionState == NatsConnectionState.Open;

    public Task OpenAsync(CancellationToken ct) => _connection.ConnectAsync().AsTask().WaitAsync(ct);

    /// <exception cref="OperationCanceledException">also as soon as there is a <see cref="Failure"/></exception>
    public async Task<byte[]?> RequestAsync(string subject, string id, byte[] body, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var headers = new NatsHeaders { ["Nats-Msg-Id"] = id, ["Content-Type"] = WebhookMessage.ContentType };
        var bytes = NatsRawSerializer<byte[]>.Default;
        var reply = _connection.RequestAsync(subject, body, headers, bytes, bytes, cancellationToken: lifetime.Token)
            .AsTask().WaitAsync(lifetime.Token);
        if (await Task.WhenAny(reply, _failed.Task) != reply)
            await lifetime.CancelAsync();
        return (await reply).Data;
    }

    public async ValueTask DisposeAsync()
    {
        await _socket.DisposeAsync(); // first, so that the client has nothing to wait for
        try
        {
            await _connection.DisposeAsync();
        }
        catch (Exception e) when (e is NatsException or IOException or SocketException or InvalidOperationException
            or OperationCanceledException or TimeoutException)
        {
            // The socket is closed either way.
        }
    }

    private ValueTask Fail(string reason)
    {
        _failure ??= reason;
        _failed.TrySetResult();
        return ValueTask.CompletedTask;
    }

    private static string? OrNull(string text) => text.Length == 0 ? null : text;

    private static ValueTask TrustOnly(SslClientAuthenticationOptions options, string pem)
    {
        options.CertificateChainPolicy = CertificateCheck.OfflinePolicy();
        options.CertificateChainPolicy.CustomTrustStore.ImportFromPem(pem);
        return ValueTask.CompletedTask;
    }

    private sealed class SingleSocket(Socket socket) : INatsSocketConnectionFactory, INatsTlsUpgradeableSocketConnection
    {
        private bool _isTaken;

        public Socket Socket => socket;

        public ValueTask<INatsSocketConnection> ConnectAsync(
            Uri uri, NatsOpts opts, CancellationToken cancellationToken) =>
            Interlocked.Exchange(ref _isTaken, true) ? throw new IOException("the connection was lost") : new(this);

        public ValueTask<int> SendAsync(ReadOnlyMemory<byte> buffer) => socket.SendAsync(buffer);

        public ValueTask<int> ReceiveAsync(Memory<byte> buffer) => socket.ReceiveAsync(buffer);

        public ValueTask DisposeAsync()
        {
            socket.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
