using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Sessions;

/// <summary>Configures a Kestrel listener as the cluster port: HTTP/2 over mutual TLS.</summary>
public static partial class ClusterPort
{
    private const int StreamsPerNode = 1000;

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(15);

    public static void Listen(ListenOptions listen, LiveIdentity identity, TimeProvider clock, ILogger logger)
    {
        var limits = listen.KestrelServerOptions.Limits.Http2;
        limits.MaxStreamsPerConnection = StreamsPerNode; // one for the session, and one per log stream
        limits.KeepAlivePingDelay = TimeSpan.FromSeconds(10);
        limits.KeepAlivePingTimeout = TimeSpan.FromSeconds(10);
        // A node stream may be stalled by its reader indefinitely, and HTTP/2 has no such setting for one request.
        listen.KestrelServerOptions.Limits.MinResponseDataRate = null;
        listen.Protocols = HttpProtocols.Http2;
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = HandshakeTimeout,
            OnConnection = context =>
            {
                var connection = context.Connection;
                connection.Features.Set(new Handshake(identity.Replaced));
                return ValueTask.FromResult(TlsPolicy.ForServer(
                    identity.Current,
                    clock,
                    problem => LogRefused(logger, connection.RemoteEndPoint?.ToString() ?? "?", problem.Message)));
            },
        });
        listen.Use(next => connection => ServeWhileTrustedAsync(connection, next, identity));
    }

    /// <summary>A connection must not outlive the CA that authenticated it.</summary>
    private static async Task ServeWhileTrustedAsync(
        ConnectionContext connection, ConnectionDelegate next, LiveIdentity identity)
    {
        var peer = connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;
        var replaced = connection.Features.GetRequiredFeature<Handshake>().IdentityReplaced;
        var serving = next(connection);
        while (peer is not null && await Task.WhenAny(serving, replaced) != serving)
        {
            replaced = identity.Replaced;
            if (identity.Current.Trusts(peer))
                continue;
            connection.Abort();
            break;
        }
        await serving;
    }

    private sealed record Handshake(Task IdentityReplaced);

    [LoggerMessage(LogLevel.Warning, "Refused a connection from {Address}: {Why}")]
    private static partial void LogRefused(ILogger logger, string address, string why);
}
