using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Manager.Plugins;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Usage.History;
using Orchestrator.Raft;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Composition;

/// <summary>The replicated state and this host's member of the managers' group; what it does while it leads.</summary>
internal sealed partial class ManagerReplica : IAsyncDisposable
{
    private readonly HostContext _context;
    private readonly ILogger _logger;
    private readonly PeerTransport _transport;

    // What decides stops before the log that it proposes to.
    private readonly LoopGroup _logLoops;
    private readonly LoopGroup _leading;
    private readonly GroupEntry _entry;
    private readonly Action _removed;
    private volatile LeaderLoops? _work;

    private ManagerReplica(
        StateStore store, string address, ManagerOptions options, LiveIdentity identity, HostContext context)
    {
        Store = store;
        _removed = options.Removed;
        _context = context;
        _logger = context.Logging.For("Roles.ManagerReplica");
        _logLoops = new LoopGroup(context, _logger);
        _leading = new LoopGroup(context, _logger);
        var connector = ClusterConnector.ForNode(identity, context.Time);
        _transport = new PeerTransport(
            new PeerContext(connector, context.Time, context.Logging.For("Consensus.Transport.PeerTransport"))
            {
                Address = address,
            });
        var raft = context.Options.RaftOf(
            new DataPaths(context.Options.DataDirectory).Log, identity.Current.NodeId, address);
        if (context.Options.RaftSnapshotEntries is null)
            raft = raft with { SnapshotEntriesOverride = () => store.Current.Cluster?.Spec.SnapshotInterval };
        Node = RaftNode.Open(
            raft,
            new RaftContext(store, context.Logging.For("Consensus.RaftNode"), context.Time)
            {
                Transport = _transport, Ids = context.Ids, IfNew = options.IfNew, Format = Transaction.CurrentFormat,
                Seal = context.Seal,
            });
        Keys = new KeyFollower(store, Node, context.Seal, context.Logging.For("Roles.KeyFollower"));
        History = new HistoryStore(
            new DataPaths(context.Options.DataDirectory).History, context.Time,
            context.Logging.For("Histories.HistoryStore"));
        Proposer = new LevelGuard(store, Node);
        Group = new LocalManagerGroup(Node, store);
        Admission = new GroupAdmission(Node, store, connector, context.Logging.For("Managers.GroupAdmission"));
        _entry = new GroupEntry(
            Node, new GroupClient(connector, context.Time), IPEndPoint.Parse(address), options.Managers,
            context.Logging.For("Managers.GroupEntry"));
        Receiver = new PeerReceiver(() => Node.Status, Node.ReceiveAsync, new PeerOptions())
        {
            Introduced = _transport.Introduce, Connected = _transport.Connect, IsManager = IsManager,
        };
    }

    public StateStore Store { get; }

    public RaftNode Node { get; }

    public PeerTransport Transport => _transport;

    public KeyFollower Keys { get; }

    public HistoryStore History { get; }

    public OneOffSessions OneOffs { get; } = new();

    /// <summary>For everybody but the leader's own work.</summary>
    public IProposer Proposer { get; }

    public IManagerGroup Group { get; }

    /// <summary>Takes what other managers send.</summary>
    public PeerReceiver Receiver { get; }

    /// <summary>Takes other managers into the group.</summary>
    public GroupAdmission Admission { get; }

    /// <summary>This member was removed from the group: for ever, so its log may go.</summary>
    public bool WasRemoved { get; private set; }

    /// <summary>There is no other manager.</summary>
    public bool IsAlone =>
        Node.Status is var status && status.Membership.Members is [var only] && only.Id == status.Self;

    /// <summary>Null while another manager leads, or none.</summary>
    public Dispatcher? Dispatcher => _work?.Dispatcher;

    /// <summary><c>ip:port</c> of another manager that leads; empty while none is known.</summary>
    public string LeaderAddress =>
        Node.Status is var status && status.Leader != status.Self ? status.LeaderMember?.Address ?? "" : "";

    /// <summary><c>ip:port</c> of the other managers, as this one's log has them.</summary>
    public IEnumerable<string> Others
    {
        get
        {
            var status = Node.Status;
            return status.Membership.Members.Where(member => member.Id != status.Self).Select(member => member.Address);
        }
    }

    /// <summary>Opens the log and takes part in the group; decides whenever this manager leads.</summary>
    /// <param name="address"><c>ip:port</c> where the others reach this member</param>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static ManagerReplica Start(
        StateStore store, string address, ManagerOptions options, LiveIdentity identity, HostContext context,
        NodeStreams streams)
    {
        var role = new ManagerReplica(store, address, options, identity, context);
        role._logLoops.Start("log", role.Node.RunAsync);
        role._leading.Start("leadership", ct => role.LeadAsync(streams, ct));
        role._leading.Start("entry", role.KeepEnteredAsync);
        role._leading.Start("keys", new KeyRotation(role.Node, context.Logging.For("Consensus.KeyRotation")).RunAsync);
        role._leading.Start("cluster keys", role.Keys.RunAsync);
        role._leading.Start("history copy", ct => role.CopyHistoryAsync(identity, ct));
        role._leading.Start("quorum alarm", ct => role.ReportQuorumLossAsync(identity.Current.NodeId, ct));
        role._leading.Start("one-off jobs",
            ct => role.OneOffs.SweepAsync(store, role.Proposer, identity.Current.NodeId, context.Time, ct));
        if (context.PluginHost is { } plugins)
            role._leading.Start("plugins", new PluginFollower(plugins, store, role.Proposer, context.Time).RunAsync);
        return role;
    }

    /// <summary>For a host that becomes a manager: completes when it belongs to the group.</summary>
    /// <exception cref="GroupException">it does not, for the stated reason</exception>
    public Task JoinAsync(CancellationToken ct) => _entry.JoinAsync(ct);

    /// <summary>
    /// The first leader of a later term that is known here, this manager too; null when the log ends.
    /// </summary>
    public async Task<LeaderNotice?> NextLeaderAsync(ulong term, CancellationToken ct)
    {
        await foreach (var status in Node.WatchAsync(ct))
            if (status.Term > term && status.LeaderMember is { Address.Length: > 0 } leader)
                return new LeaderNotice { Term = status.Term, Address = leader.Address };
        return null;
    }

    /// <summary>For the only manager: its state is complete. A start does not depend on it.</summary>
    /// <exception cref="LogException">the disk failed or an entry cannot be applied</exception>
    public async Task ReadyAsync()
    {
        try
        {
            await Node.ReadyAsync(CancellationToken.None);
        }
        catch (ProposalException e)
        {
            LogNotReady(_logger, e.Message);
        }
    }

    /// <summary>Whether a node with a manager's certificate is a manager still, as far as is known here.</summary>
    public bool IsManager(PeerIdentity peer) => ManagerRecognition.Has(Node.Status, Store.Current, peer.NodeId);

    public async ValueTask DisposeAsync()
    {
        await _leading.DisposeAsync();
        History.Dispose();
        await _logLoops.DisposeAsync();
        await Node.DisposeAsync();
        await _transport.DisposeAsync();
    }

    private async Task KeepEnteredAsync(CancellationToken ct)
    {
        if (await _entry.UntilRemovedAsync(ct))
        {
            WasRemoved = true;
            _removed();
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ct);
    }

    private async Task ReportQuorumLossAsync(NodeId self, CancellationToken ct)
    {
        using var sender = HookSender.ForGroup(Node, _context.Time);
        var hooks = new HookContext(Store, Proposer, sender, _context.Time) { Plugins = _context.Plugins };
        await new QuorumAlarm(hooks, Group, self, ReadUnconfirmedAsync).RunAsync(ct);
    }

    private async Task<StateSnapshot> ReadUnconfirmedAsync(CancellationToken ct)
    {
        var copy = new StateStore();
        try
        {
            await Node.ReadUnconfirmedAsync(copy, ct);
            return copy.Current;
        }
        catch (Exception e) when (e is ProposalException or LogException)
        {
            return Store.Current;
        }
    }

    private async Task CopyHistoryAsync(LiveIdentity identity, CancellationToken ct)
    {
        using var client = new HistoryClient(ClusterConnector.ForNode(identity, _context.Time), _context.Time);
        await new HistoryReplication(
            History, () => _work is null ? new(false, [LeaderAddress]) : new(true, [.. Others]), client.FetchAsync,
            _context.Time, _context.Logging.For("Histories.HistoryReplication")).RunAsync(ct);
    }

    private async Task LeadAsync(NodeStreams streams, CancellationToken ct)
    {
        while (await Node.LeadAsync(ct) is { } leadership)
        {
            LogLeads(_logger, leadership.Term);
            _work = new LeaderLoops(leadership, Store, Node, History, _context);
            await _work.RunAsync(streams, ct);
            _work = null;
            ct.ThrowIfCancellationRequested();
            LogLeadsNoMore(_logger, leadership.Term, leadership.EndReason);
        }
        // The log has ended, and says why itself.
        await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ct);
    }

    [LoggerMessage(LogLevel.Warning, "this manager is starting before all of its state is confirmed: {Why}")]
    private static partial void LogNotReady(ILogger logger, string why);

    [LoggerMessage(LogLevel.Information, "this manager is now the leader, in term {Term}")]
    private static partial void LogLeads(ILogger logger, ulong term);

    [LoggerMessage(LogLevel.Information, "this manager is no longer the leader; it was leader in term {Term}: {Why}")]
    private static partial void LogLeadsNoMore(ILogger logger, ulong term, string why);
}
