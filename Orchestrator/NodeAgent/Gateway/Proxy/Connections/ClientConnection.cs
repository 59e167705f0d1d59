using System.Net;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>The state that the requests of a connection share. Kestrel passes it to them as a feature.</summary>
internal sealed class ClientConnection(ListenerKind kind, RemoteClient peer)
{
    public ListenerKind Kind => kind;

    /// <summary>The remote address, or the one in the PROXY protocol header.</summary>
    public RemoteClient Peer { get; set; } = peer;

    /// <summary>In the service mesh, the virtual address and port that the caller dialled.</summary>
    public IPEndPoint? Destination { get; init; }

    /// <summary>Null unless a local task calls the gateway.</summary>
    public TaskOrigin? Origin { get; init; }

    /// <summary>A connection is pending until its first request arrives or it closes. This then runs once.</summary>
    public Action? OnPendingEnd { get; set; }

    public void EndPending()
    {
        if (OnPendingEnd is not { } action)
            return;
        OnPendingEnd = null;
        action();
    }
}
