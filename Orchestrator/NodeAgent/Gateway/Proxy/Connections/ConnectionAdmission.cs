using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>Limits connections, and reads what precedes TLS and HTTP on them.</summary>
internal sealed class ConnectionAdmission(ProxyState state, ProxyLimits limits, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _byClient = new(StringComparer.Ordinal);

    /// <summary>Oldest first. Refusing new connections instead would let slow clients lock everyone out.</summary>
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
        var isBalancer = kind != ListenerKind.Mesh && table.ProxyProtocolPeers.Contains(client.Peer.Address);
        var key = isBalancer || table.TrustedProxies.Contains(client.Peer.Address) ? null : client.Peer.Key;
        if (!TryEnter(connection, client, key))
            return;
        try
        {
            if (!await TryReadPreambleAsync(connection, client, isBalancer))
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

    /// <summary>The host translates the destination of an outside client to the router. A task bypasses it.</summary>
    private static TaskOrigin? OriginOf(ConnectionContext connection, TaskClients clients)
    {
        if (!clients.IsUplink(RemoteClient.Plain(((IPEndPoint)connection.LocalEndPoint!).Address)))
            return null; // the proxy runs outside of a router
        var dialled = DestinationOf(connection).Address;
        return clients.IsUplink(dialled)
            ? null
            : new TaskOrigin(RemoteClient.Plain(((IPEndPoint)connection.RemoteEndPoint!).Address), dialled);
    }

    /// <param name="key">null if the peer stands for many clients</param>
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
        ConnectionContext connection, ClientConnection client, bool isBalancer)
    {
        if (client.Kind == ListenerKind.Https && !isBalancer)
            return true;
        var input = connection.Transport.Input;
        var closing = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();

        // A connection pool of a calling service may connect long before its first request.
        using var limit = new CancellationTokenSource(
            client.Kind == ListenerKind.Mesh ? limits.KeepAliveTimeout : limits.HeadersTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(
            limit.Token, closing.ConnectionClosedRequested);
        try
        {
            while (isBalancer)
            {
                var read = await input.ReadAsync(either.Token);
                var status = ProxyProtocolHeader.Parse(
                    Start(read.Buffer, ProxyProtocolHeader.MaxBytes), out var length, out var source);
                if (status == OperationStatus.InvalidData
                    || (status == OperationStatus.NeedMoreData && read.IsCompleted))
                    return false;
                isBalancer = status != OperationStatus.Done;
                var end = read.Buffer.GetPosition(length);
                input.AdvanceTo(end, isBalancer ? read.Buffer.End : end);
                if (source is not null)
                    client.Peer = new RemoteClient(source);
            }
            while (client.Kind != ListenerKind.Https)
            {
                var read = await input.ReadAsync(either.Token);
                var start = Start(read.Buffer, CleartextHttp2.Preface.Length);
                var isUndecided = start.Length < CleartextHttp2.Preface.Length;
                if (CleartextHttp2.Preface.SequenceEqual(start))
                    CleartextHttp2.Select(connection.Features);
                input.AdvanceTo(read.Buffer.Start, isUndecided ? read.Buffer.End : read.Buffer.Start);
                if (!isUndecided || read.IsCompleted)
                    return !isUndecided;
            }
            return true;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or SocketException)
        {
            return false;
        }
    }

    private static ReadOnlySpan<byte> Start(ReadOnlySequence<byte> buffer, int max) =>
        buffer.Slice(0, Math.Min(max, buffer.Length)) is var start && start.IsSingleSegment
            ? start.FirstSpan
            : start.ToArray();
}
