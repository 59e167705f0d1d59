using System.Net;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Streams;
using Orchestrator.Manager.Usage;
using Orchestrator.Manager.Usage.History;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Composition;

/// <summary>A running manager: its Raft replica and its listener on the cluster port. For logs and exec, it sends an
/// agent a dial-back, which tells the agent to open a stream to this manager.</summary>
internal sealed class RunningManager : IAsyncDisposable
{
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(3);

    private readonly ClusterServer _server;
    private readonly HostContext _context;
    private readonly DialBackSender _dialBacks;
    private readonly UsageRelay _usageRelay;
    private readonly CancellationTokenSource _stopping = new();
    private ManagerReplica? _replica;

    private RunningManager(ClusterServer server, string address, LiveIdentity identity, HostContext context)
    {
        (_server, Address, _context) = (server, address, context);
        _dialBacks = new DialBackSender(
            identity, context.Time, () => Replica.Dispatcher, () => Replica.LeaderAddress,
            node => node == identity.Current.NodeId ? LocalAddress : Address);
        Streams = new StreamBroker(_dialBacks.SendAsync, context.Time, context.Ids);
        _usageRelay = new UsageRelay(identity, context.Time, () => Replica.LeaderAddress);
        Usage = new UsageSource(() => Replica.Dispatcher, _usageRelay);
        Leader = new LeaderViewSource(identity, context.Time, () => Replica.Dispatcher, () => Replica.LeaderAddress);
        Output = new TaskOutput(new TaskStreams(Streams, context.Time) { MayWrite = MayWriteLogs });
    }

    public ManagerReplica Replica => _replica ?? throw new InvariantException( // OpenAsync sets it before it returns
        "a manager's role starts right after its listener");

    public TaskOutput Output { get; }

    public StreamBroker Streams { get; }

    public UsageSource Usage { get; }

    public LeaderViewSource Leader { get; }

    /// <summary>The bound endpoint, with the actual port.</summary>
    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary>The advertised <c>ip:port</c>.</summary>
    public string Address { get; }

    /// <summary>The address at which this host's own agent reaches the manager.</summary>
    public string LocalAddress => new IPEndPoint(
        AddressChoice.IsWildcard(EndPoint.Address) ? IPAddress.Loopback : EndPoint.Address, EndPoint.Port).ToString();

    /// <param name="self">returns null until the port is open</param>
    public static void MapRoutes(
        IEndpointRouteBuilder routes, StateStore store, Func<RunningManager?> self, HostContext context)
    {
        var logger = context.Logging.For("Roles.RunningManager");
        DispatchingEndpoints.Map( // agent sessions
            routes, store, () => Replica()?.Dispatcher, () => Replica()?.LeaderAddress ?? "", context.Time);
        LeaderEndpoint.Map( // notifies agents of a new leader
            routes, (term, ct) => Replica()?.NextLeaderAsync(term, ct) ?? Task.FromResult<LeaderInfo?>(null));
        StreamEndpoint.Map(routes, () => self()?.Streams); // the streams that agents dial back
        GroupEndpoints.Map(routes, () => Replica()?.Admission); // Raft membership changes
        HistoryEndpoint.Map(routes, () => Replica()?.History, IsManager); // the usage history, for other managers
        ArchiveEndpoint.Map(routes, store, () => Replica()?.Archive, IsManager); // the log archive
        PeerEndpoint.Map(routes, () => Replica()?.Receiver, logger); // the Raft transport
        PeerLinksEndpoint.Map(routes, () => Replica()?.Node.Status, IsManager, context.Time); // reachable Raft peers

        ManagerReplica? Replica() => self()?._replica;
        bool IsManager(PeerIdentity peer) => Replica()?.IsManager(peer) ?? false;
    }

    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static async Task<RunningManager> OpenAsync(
        ManagerOptions options, LiveIdentity identity, HostContext context)
    {
        // Listen first, because the Raft member needs the address. Until the replica runs, clients must retry.
        RunningManager? self = null;
        var store = new StateStore();
        var server = await ClusterServer.StartAsync(
            options.Addresses.Listen, identity, context, routes => MapRoutes(routes, store, () => self, context));
        self = new RunningManager(server, options.Addresses.AdvertisedFrom(server.EndPoint), identity, context);
        try
        {
            self._replica = ManagerReplica.Start(store, self.Address, options, identity, context, self.Streams);
            return self;
        }
        catch
        {
            await self.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc cref="StreamBroker.TryConnectLocally"/>
    public Stream? TryConnectLocally(string id, NodeId node) => Streams.TryConnectLocally(id, node, _stopping.Token);

    /// <summary>Waits briefly until the node is ready, so that a new cluster shows its first node as ready.</summary>
    public async Task WaitUntilReadyAsync(NodeId node, CancellationToken ct)
    {
        using var deadline = new Deadline(ReadyTimeout, _context.Time, ct);
        try
        {
            await foreach (var change in Replica.Store.WatchAsync(0, deadline.Token))
                if (change.Snapshot.Node(node) is { IsReady: true })
                    return;
        }
        catch (OperationCanceledException)
        {
            // The node exists even if it is not ready yet.
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_replica is not null)
            await _replica.HandOverLeadershipAsync(); // while the peers can still reach this manager
        await _stopping.CancelAsync();
        await _server.DisposeAsync();
        _dialBacks.Dispose();
        _usageRelay.Dispose();
        Leader.Dispose();
        if (_replica is not null)
            await _replica.DisposeAsync();
    }

    private bool MayWriteLogs(NodeId node, ImmutableArray<TaskId> tasks) => Replica.Store.Current is var state
        && state.Node(node) is not null && tasks.Any(task => state.Task(task)?.Status.State.IsTerminal() == false);
}

/// <param name="Managers">returns the last known <c>ip:port</c> of the other managers</param>
/// <param name="Removed">called when this member was removed from the Raft group</param>
internal sealed record ManagerOptions(AddressChoice Addresses, Func<IEnumerable<string>> Managers, Action Removed)
{
    /// <summary>The Raft member to create if the log is empty; null for the first member of a new group.</summary>
    public NewMember? InitialMember { get; init; }
}
