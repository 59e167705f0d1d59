using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>Limits the proxy's connections, and reads their first bytes before TLS and HTTP begin.</summary>
/// <remarks>The mesh listener receives service-to-service calls. The other listeners serve ingress traffic.</remarks>
internal sealed class ConnectionAdmission(ProxyState state, ProxyLimits limits, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _byClient = new(StringComparer.Ordinal);

    /// <summary>Connections without a request yet, oldest first. Evicting them defeats slow-client attacks.</summary>
    private readonly LinkedList<ConnectionContext> _pending = [];
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public async Task RunAsync(ConnectionContext connection, ListenerKind kind, ConnectionDelegate next)
    {
        var client = new ClientConnection(kind, new RemoteClient(((IPEndPoint)connection.RemoteEndPoint!).Address))
        {
            Destination = kind == ListenerKind.Mesh ? DestinationOf(connection) : null,
            Origin = kind == ListenerKind.Mesh ? null : OriginOf(connection, state.Table.Clients),
        };
        var table = state.Table;
        var expectsProxyHeader = kind != ListenerKind.Mesh && table.ProxyProtocolPeers.Contains(client.Peer.Address);
        var key = expectsProxyHeader || table.TrustedProxies.Contains(client.Peer.Address) ? null : client.Peer.Key;
        if (!TryEnter(connection, client, key))
            return;
        try
        {
            if (!await TryReadPreambleAsync(connection, client, expectsProxyHeader))
                return;
            connection.Features.Set(client);
            await next(connection);
        }
        finally
        {
            client.EndPending();
            Leave(key);
        }
    }

    private static IPEndPoint DestinationOf(ConnectionContext connection) => ProxySockets.OriginalDestination(
        connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket,
        (IPEndPoint)connection.LocalEndPoint!);

    /// <summary>Identifies a client that is a local task; null for any other client. The uplink is the veth pair from
    /// the host to the overlay's network namespace. The host rewrites the destination of external connections to an
    /// uplink address, so a connection with another original destination comes from a task.</summary>
    private static TaskOrigin? OriginOf(ConnectionContext connection, TaskClients clients)
    {
        if (!clients.IsUplink(ClientAddress.Unmap(((IPEndPoint)connection.LocalEndPoint!).Address)))
            return null; // the proxy does not run in the overlay's network namespace
        var dialled = DestinationOf(connection).Address;
        return clients.IsUplink(dialled)
            ? null
            : new TaskOrigin(ClientAddress.Unmap(((IPEndPoint)connection.RemoteEndPoint!).Address), dialled);
    }

    /// <param name="key">for the per-client limit; null if the peer is a proxy for many clients</param>
    private bool TryEnter(ConnectionContext connection, ClientConnection client, string? key)
    {
        ConnectionContext? oldest = null;
        lock (_gate)
        {
            if (_count >= limits.Connections
                || (key is not null && _byClient.GetValueOrDefault(key) >= limits.ConnectionsPerClient))
                return false;
            _count++;
            if (key is not null)
                CollectionsMarshal.GetValueRefOrAddDefault(_byClient, key, out _)++;
            if (_pending.Count >= limits.PendingConnections)
            {
                oldest = _pending.First!.Value;
                _pending.RemoveFirst();
            }
            var entry = _pending.AddLast(connection);
            client.OnPendingEnd = () =>
            {
                lock (_gate)
                    entry.List?.Remove(entry);
            };
        }
        oldest?.Abort();
        return true;
    }

    private void Leave(string? key)
    {
        lock (_gate)
        {
            _count--;
            if (key is not null && --_byClient[key] == 0)
                _byClient.Remove(key);
        }
    }

    /// <summary>Consumes a PROXY protocol header, and detects HTTP/2 without TLS.</summary>
    /// <returns>false if the connection is to be closed</returns>
    private async Task<bool> TryReadPreambleAsync(
        ConnectionContext connection, ClientConnection client, bool expectsProxyHeader)
    {
        if (client.Kind == ListenerKind.Https && !expectsProxyHeader)
            return true;
        var closing = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();

        // A connection pool of a calling service may connect long before its first request.
        var timeout = client.Kind == ListenerKind.Mesh ? limits.KeepAliveTimeout : limits.HeadersTimeout;
        using var deadline = new Deadline(timeout, time, closing.ConnectionClosedRequested);
        try
        {
            if (expectsProxyHeader && !await TryReadProxyHeaderAsync(connection, client, deadline.Token))
                return false;
            return client.Kind == ListenerKind.Https || await TryDetectHttp2Async(connection, deadline.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or SocketException)
        {
            return false;
        }
    }

    /// <summary>Sets the client's peer from a complete header. A truncated header is invalid.</summary>
    private static async Task<bool> TryReadProxyHeaderAsync(
        ConnectionContext connection, ClientConnection client, CancellationToken ct)
    {
        while (true)
        {
            var read = await connection.Transport.Input.ReadAsync(ct);
            var status = ProxyProtocolHeader.Parse(
                FirstBytes(read.Buffer, ProxyProtocolHeader.MaxBytes), out var length, out var source);
            if (status == OperationStatus.InvalidData || (status == OperationStatus.NeedMoreData && read.IsCompleted))
                return false;
            var headerEnd = read.Buffer.GetPosition(length); // the buffer's start while the header is incomplete
            var examined = status == OperationStatus.Done ? headerEnd : read.Buffer.End; // the latter waits for more
            connection.Transport.Input.AdvanceTo(consumed: headerEnd, examined);
            if (source is not null)
                client.Peer = new RemoteClient(source);
            if (status == OperationStatus.Done)
                return true;
        }
    }

    /// <summary>Peeks at enough bytes to compare with the HTTP/2 preface. False if the input ends first.</summary>
    private static async Task<bool> TryDetectHttp2Async(ConnectionContext connection, CancellationToken ct)
    {
        while (true)
        {
            var read = await connection.Transport.Input.ReadAsync(ct);
            var start = FirstBytes(read.Buffer, CleartextHttp2.Preface.Length);
            if (start.Length == CleartextHttp2.Preface.Length)
            {
                if (CleartextHttp2.Preface.SequenceEqual(start))
                    CleartextHttp2.Select(connection.Features);
                connection.Transport.Input.AdvanceTo(consumed: read.Buffer.Start);
                return true;
            }
            connection.Transport.Input.AdvanceTo(read.Buffer.Start, examined: read.Buffer.End); // waits for more bytes
            if (read.IsCompleted)
                return false;
        }
    }

    private static ReadOnlySpan<byte> FirstBytes(ReadOnlySequence<byte> buffer, int max)
    {
        var start = buffer.Slice(0, Math.Min(max, buffer.Length));
        return start.IsSingleSegment ? start.FirstSpan : start.ToArray();
    }
}
