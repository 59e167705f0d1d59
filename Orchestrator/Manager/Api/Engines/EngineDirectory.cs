using System.Net.Sockets;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Holds the clients of all Docker engines that this daemon can reach. They connect on first use.</summary>
internal sealed class EngineDirectory(ApiContext context) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, NodeEngine> _remote = [];
    private readonly BoundedCache<NodeId> _cachedNodes = new(capacity: 10_000);
    private NodeEngine? _local;

    /// <summary>Null on a host without Docker.</summary>
    public NodeEngine? Local
    {
        get
        {
            if (context.Node.EngineSocket is not { } path)
                return null;
            lock (_lock)
                return _local ??= new NodeEngine(ct => EngineSocket.ConnectAsync(path, ct), context.Time);
        }
    }

    /// <summary>A manager's swarmnet API reaches all nodes' engines. Any other socket reaches only this host.</summary>
    public EngineView For(HttpContext http)
    {
        if (http.Request.Headers.Via.Contains(NodeEngine.Via))
            throw new ApiException(StatusCodes.Status508LoopDetected,
                "the socket that --docker-host names is served by swarmnet: name the Docker engine's own socket");
        return RawConnection.KindOf(http) == ApiSocketKind.Daemon && context.Manager is { } manager
            ? OfCluster(manager) with { IsWrite = http.Request.Method is not ("GET" or "HEAD") }
            : new EngineView(this, null, Local is { } local ? [local] : []);
    }

    public EngineView OfCluster(ManagerContext manager)
    {
        var (state, self, local) = (manager.Store.Current, context.Node.Status.NodeId, Local);
        var engines = ImmutableArray.CreateBuilder<NodeEngine>();
        lock (_lock)
        {
            // The snapshot of a dry run may lack a node that has just joined, whose engine another request uses.
            var live = (context.Manager ?? manager).Store.Current;
            foreach (var (id, engine) in _remote)
                if (live.Node(id) is null && _remote.Remove(id))
                    engine.Dispose();
            foreach (var node in state.Nodes.Values
                .Where(node => node.Description.RunsContainers && !node.Status.HasLeft))
            {
                var engine = node.Id == self && local is not null ? local : Remote(node.Id);
                engine.Node = node;
                engines.Add(engine);
            }
        }
        engines.Sort((first, other) => string.CompareOrdinal(first.Name, other.Name));
        return new EngineView(this, manager, engines.ToImmutable());
    }

    public NodeId? NodeIdOf(NodeEngine engine) => engine == Local ? context.Node.Status.NodeId : engine.Node?.Id;

    /// <summary>Caches the node of a container or an exec. A full id never moves to another node.</summary>
    public void CacheNode(string id, NodeEngine engine)
    {
        if (engine.Node is { } node)
            _cachedNodes.Set(id, node.Id);
    }

    public NodeId? CachedNode(string id) => _cachedNodes.Find(id);

    public void Dispose()
    {
        lock (_lock)
        {
            _local?.Dispose();
            foreach (var engine in _remote.Values)
                engine.Dispose();
        }
    }

    private NodeEngine Remote(NodeId node) => _remote.GetOrAdd(node, _ => new NodeEngine(
        async ct => await (context.Manager ?? throw NodeRoleErrors.NotManager(context.Node.Status))
            .Streams.OpenAsync(node, new EngineStreamRequest(), ct),
        context.Time));

    /// <summary>Discards writes after the engine has closed: its early error response must still be read.</summary>
    private sealed class EngineSocket(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public static async ValueTask<Stream> ConnectAsync(string path, CancellationToken ct)
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), ct);
                return new EngineSocket(socket);
            }
            catch (Exception e)
            {
                socket.Dispose();
                throw e is SocketException ? new IOException($"nothing listens on {path}") : e;
            }
        }

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                await base.WriteAsync(buffer, cancellationToken);
            }
            catch (IOException)
            {
                // The next read reports the response, or the end of the connection.
            }
        }
    }
}
