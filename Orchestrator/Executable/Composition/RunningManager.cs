using System.Net;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Logs;
using Orchestrator.Manager.Streams;
using Orchestrator.Manager.Usage;
using Orchestrator.Manager.Usage.History;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Composition;

/// <summary>A manager: its role, and its door to the cluster.</summary>
internal sealed class RunningManager : IAsyncDisposable
{
    private static readonly TimeSpan ReadyLimit = TimeSpan.FromSeconds(3);

    private readonly ClusterServer _server;
    private readonly HostContext _context;
    private readonly StreamInviter _inviter;
    private readonly StreamBroker _streams;
    private readonly UsageRelay _usageRelay;
    private readonly CancellationTokenSource _stopping = new();
    private ManagerReplica? _role;

    private RunningManager(ClusterServer server, string address, LiveIdentity identity, HostContext context)
    {
        (_server, Address, _context) = (server, address, context);
        _inviter = new StreamInviter(
            identity, context.Time, () => Role.Dispatcher, () => Role.LeaderAddress,
            node => node == identity.Current.NodeId ? LocalAddress : Address);
        _streams = new StreamBroker(_inviter.InviteAsync, context.Time, context.Ids);
        Streams = new NodeStreams(_streams);
        _usageRelay = new UsageRelay(identity, context.Time, () => Role.LeaderAddress);
        Usage = new UsageSource(() => Role.Dispatcher, _usageRelay);
        var relay = new LogRelay(identity, context.Time, () => Role.LeaderAddress);
        Output = new TaskOutput(new TaskStreams(_streams, context.Time, (tasks, options, ct) =>
            Role.Dispatcher?.Logs.ReadAsync(tasks, options, ct) ?? relay.ReadAsync(tasks, options, ct)));
    }

    public ManagerReplica Role => _role ?? throw new InvariantException(
        "a manager's role starts right after its listener");

    public TaskOutput Output { get; }

    public NodeStreams Streams { get; }

    public UsageSource Usage { get; }

    /// <summary>Where it listens for the cluster, with the real port.</summary>
    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary><c>ip:port</c> where others reach it.</summary>
    public string Address { get; }

    /// <summary>Where this host's own agent reaches it.</summary>
    public string LocalAddress
    {
        get
        {
            var any = EndPoint.Address.Equals(IPAddress.Any) || EndPoint.Address.Equals(IPAddress.IPv6Any);
            return new IPEndPoint(any ? IPAddress.Loopback : EndPoint.Address, EndPoint.Port).ToString();
        }
    }

    /// <summary>Registers all routes of the cluster port.</summary>
    /// <param name="side">returns null until the port is open</param>
    public static void MapRoutes(
        IEndpointRouteBuilder routes, StateStore store, Func<RunningManager?> side, HostContext context)
    {
        var logger = context.Logging.For("Roles.RunningManager");
        DispatchingEndpoints.Map(
            routes, store, () => side()?._role?.Dispatcher, () => side()?._role?.LeaderAddress ?? "", context.Time);
        LeaderEndpoint.Map(
            routes, (term, ct) => side()?._role?.NextLeaderAsync(term, ct) ?? Task.FromResult<LeaderNotice?>(null));
        StreamEndpoint.Map(routes, () => side()?._streams);
        GroupEndpoints.Map(routes, () => side()?._role?.Admission);
        HistoryEndpoint.Map(routes, () => side()?._role?.History, peer => side()?._role?.IsManager(peer) ?? false);
        PeerEndpoint.Map(routes, () => side()?._role?.Receiver, logger);
        PeerLinksEndpoint.Map(
            routes, () => side()?._role?.Node.Status, peer => side()?._role?.IsManager(peer) ?? false, context.Time);
    }

    /// <summary>Listens, and then takes part in the managers' group.</summary>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static async Task<RunningManager> OpenAsync(
        ManagerOptions options, LiveIdentity identity, HostContext context)
    {
        // The door first: what it is reached under is part of the member. Until there is one, callers are told to wait.
        RunningManager? side = null;
        var store = new StateStore();
        var server = await ClusterServer.StartAsync(
            options.Addresses.Listen, identity, context, routes => MapRoutes(routes, store, () => side, context));
        side = new RunningManager(
            server, options.Addresses.AdvertisedFrom(server.EndPoint), identity, context);
        try
        {
            side._role = ManagerReplica.Start(store, side.Address, options, identity, context, side.Streams);
            return side;
        }
        catch
        {
            await side.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc cref="StreamBroker.TryConnectLocally"/>
    public Stream? TryConnectLocally(string id, NodeId node) => _streams.TryConnectLocally(id, node, _stopping.Token);

    /// <summary>So that whoever has made a cluster finds its first node ready; not for long.</summary>
    public async Task UntilReadyAsync(NodeId node, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(ReadyLimit, _context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            await foreach (var change in Role.Store.WatchAsync(0, either.Token))
                if (change.Snapshot.Node(node) is { IsReady: true })
                    return;
        }
        catch (OperationCanceledException)
        {
            // It is a node all the same.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _server.DisposeAsync();
        _inviter.Dispose();
        _usageRelay.Dispose();
        if (_role is not null)
            await _role.DisposeAsync();
    }
}

/// <summary>How a manager is set up on this host.</summary>
internal sealed record ManagerOptions(AddressChoice Addresses)
{
    /// <summary>Who it is in the group when its log is empty; null: the first of a new group.</summary>
    public NewMember? IfNew { get; init; }

    /// <summary>Where other managers were last heard of, <c>ip:port</c>.</summary>
    public Func<IEnumerable<string>> Managers { get; init; } = static () => [];

    /// <summary>Told when this member was removed from the group.</summary>
    public Action Removed { get; init; } = static () => { };
}
