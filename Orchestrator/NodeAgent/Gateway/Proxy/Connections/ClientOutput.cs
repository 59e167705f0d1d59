using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>Writes responses in large blocks, and straight to the socket. Kestrel would cut them into blocks of 4 KiB,
/// make a TLS record of each, and copy them once more for a sender on another thread.</summary>
/// <remarks>A connection holds a block only during a write. Its input keeps Kestrel's small blocks.</remarks>
internal static class ClientOutput
{
    /// <summary>The size of YARP's reads.</summary>
    private const int BlockBytes = 64 * 1024;

    private static readonly StreamPipeWriterOptions Options = new(minimumBufferSize: BlockBytes, leaveOpen: true);

    /// <summary>Belongs before TLS.</summary>
    public static Task ToSocketAsync(ConnectionContext connection, ConnectionDelegate next) =>
        RunAsync(connection, new SocketSender(connection), next);

    /// <summary>Belongs after TLS.</summary>
    public static Task ToTlsAsync(ConnectionContext connection, ConnectionDelegate next) =>
        RunAsync(connection, connection.Features.GetRequiredFeature<ISslStreamFeature>().SslStream, next);

    private static async Task RunAsync(ConnectionContext connection, Stream target, ConnectionDelegate next)
    {
        var (original, output) = (connection.Transport, PipeWriter.Create(target, Options));
        connection.Transport = new DuplexPipe(original.Input, output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = original;
            await output.CompleteAsync();
        }
    }

    /// <summary>Like Kestrel's transport, it aborts the connection after an error, and discards later writes.</summary>
    private sealed class SocketSender(ConnectionContext connection) : ForwardStream
    {
        /// <summary>A download between fast peers never waits, and would keep a socket thread from other connections.
        /// </summary>
        private const int BytesPerTurn = 1024 * 1024;

        private readonly Socket _socket = connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
        private int _sentInTurn;

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                while (!buffer.IsEmpty)
                {
                    var sent = await _socket.SendAsync(buffer, cancellationToken);
                    buffer = buffer[sent..];
                    _sentInTurn += sent;
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                connection.Abort();
            }
            if (_sentInTurn < BytesPerTurn)
                return;
            _sentInTurn = 0;
            await Task.Yield();
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
