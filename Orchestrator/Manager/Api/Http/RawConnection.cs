using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Manager.Api.Audit;

namespace Orchestrator.Manager.Api.Http;

internal enum ApiSocketKind
{
    /// <summary>swarmnet's own socket, a loopback port, or the TLS listener.</summary>
    Daemon,

    /// <summary>The socket that tasks get instead of the engine's.</summary>
    Task,

    ReadOnlyTask,

    /// <summary>The socket of one task with <see cref="DockerSocketMode.Inspect"/>.</summary>
    InspectTask,
}

/// <summary>An API connection below the HTTP layer, which adds two things that Docker's clients need.</summary>
/// <remarks>Kestrel cannot upgrade a request that has a body, and treats a half-close as an abort.</remarks>
internal sealed class RawConnection(ConnectionContext inner, ApiSocketKind kind) : ConnectionContext
{
    private const int DontWait = 0x40;
    private const int NoSignal = 0x4000;

    /// <summary>The kernel raises no event when a half-closed peer closes completely.</summary>
    private static readonly TimeSpan ClosePoll = TimeSpan.FromSeconds(1);

    private volatile bool _isHijacked;

    public ApiSocketKind Kind => kind;

    /// <summary>The client as the audit log names it; null until a request was recorded.</summary>
    public string? Peer { get; set; }

    public override string ConnectionId { get => inner.ConnectionId; set => inner.ConnectionId = value; }

    public override IFeatureCollection Features => inner.Features;

    public override IDictionary<object, object?> Items { get => inner.Items; set => inner.Items = value; }

    public override IDuplexPipe Transport { get => inner.Transport; set => inner.Transport = value; }

    public override EndPoint? LocalEndPoint { get => inner.LocalEndPoint; set => inner.LocalEndPoint = value; }

    public override EndPoint? RemoteEndPoint { get => inner.RemoteEndPoint; set => inner.RemoteEndPoint = value; }

    public static ApiSocketKind KindOf(HttpContext http) =>
        http.Features.Get<RawConnection>()?.Kind ?? ApiSocketKind.Daemon;

    public static Func<ConnectionDelegate, ConnectionDelegate> Middleware(ApiSocketKind kind, TimeProvider time) =>
        next => async inner =>
        {
            using var peerClosed = new CancellationTokenSource();
            using var handlerEnded = new CancellationTokenSource();
            await using var connection = new RawConnection(inner, kind) { ConnectionClosed = peerClosed.Token };
            inner.Features.Set(connection);
            var watching = connection.WatchAsync(peerClosed, time, handlerEnded.Token);
            try
            {
                await next(connection);
            }
            finally
            {
                await handlerEnded.CancelAndWaitAsync(watching);
            }
        };

    /// <summary>Takes the connection from Kestrel once the request body is read. The caller writes headers.</summary>
    /// <remarks>End with <see cref="HttpContext.Abort"/>, which then still delivers all written data.</remarks>
    public IDuplexPipe Hijack(HttpContext http)
    {
        http.Features.Get<AuditTarget>()?.Hijacked();
        _isHijacked = true;
        return Transport;
    }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        // An abort would discard unsent output. Kestrel must also not read the remaining input as another request.
        if (_isHijacked)
            inner.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
        else
            inner.Abort(abortReason);
    }

    /// <summary>Signals <paramref name="peerClosed"/> once the peer has closed fully, not on a half-close.</summary>
    /// <param name="handlerEnded">Kestrel has finished with the connection</param>
    private async Task WatchAsync(CancellationTokenSource peerClosed, TimeProvider time, CancellationToken handlerEnded)
    {
        // The transport signals ConnectionClosed as soon as the peer stops sending, which may be a half-close.
        using (var inputEnded = CancellationTokenSource.CreateLinkedTokenSource(inner.ConnectionClosed, handlerEnded))
            await Task.Delay(Timeout.InfiniteTimeSpan, time, inputEnded.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!handlerEnded.IsCancellationRequested && PeerStillReads())
            await Task.Delay(ClosePoll, time, handlerEnded);
        await peerClosed.CancelAsync();
    }

    /// <summary>Probes with an empty send, which fails on a Unix socket once the peer has closed fully. TCP cannot tell
    /// a half-close from a close before data is sent, so it counts as closed. The exception is a hijacked connection,
    /// because the client of an attach or exec half-closes at the end of its input, and still reads output.</summary>
    private bool PeerStillReads()
    {
        if (inner.Features.Get<IConnectionSocketFeature>()?.Socket is not { } socket)
            return false;
        try
        {
            // Not Socket.Send, which would block behind Kestrel's pending sends.
            return (socket.AddressFamily == AddressFamily.Unix || _isHijacked)
                && LibC.send(socket.SafeHandle, 0, 0, DontWait | NoSignal) == 0;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }
}
