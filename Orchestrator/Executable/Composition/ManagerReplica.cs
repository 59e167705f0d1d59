using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Manager.Plugins;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Manager.Usage.History;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Composition;

/// <summary>This host's Raft member and its replica of the state. Runs the leader's loops while it leads.</summary>
internal sealed partial class ManagerReplica : IAsyncDisposable
{
    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(1);

    private readonly HostContext _context;
    private readonly ILogger _logger;

    // Stopped separately, because the loops that propose commands must stop before the Raft loop.
    private readonly LoopGroup _raftLoops;
    private readonly LoopGroup _managerLoops;
    private readonly GroupJoiner _joiner;
    private readonly Action _onRemoved;
    private volatile LeaderLoops? _leaderLoops;

    private ManagerReplica(
        StateStore store, string address, ManagerOptions options, LiveIdentity identity, HostContext context)
    {
        Store = store;
        _onRemoved = options.Removed;
        _context = context;
        _logger = context.Logging.For("Roles.ManagerReplica");
        _raftLoops = new LoopGroup(context, _logger);
        _managerLoops = new LoopGroup(context, _logger);
        var connector = ClusterConnector.ForNode(identity, context.Time);
        Transport = new PeerTransport(
            new PeerContext(connector, context.Time, context.Logging.For("Consensus.Transport.PeerTransport"))
            {
                Address = address,
            });
        var raft = context.Options.RaftOf(context.Paths.Log, identity.Current.NodeId, address);
        if (context.Options.RaftSnapshotEntries is null)
            raft = raft with { SnapshotEntriesOverride = () => store.Current.Cluster?.Spec.SnapshotInterval };
        Node = RaftNode.Open(
            raft,
            new RaftContext(store, context.Logging.For("Consensus.RaftNode"), context.Time)
            {
                Transport = Transport, Ids = context.Ids, InitialMember = options.InitialMember,
                Format = Transaction.CurrentFormat, // the newest version of log entries that this manager can read
                Encryption = context.Encryption,
            });
        Archive = new ArchiveStore(
            new(context.Paths.Archive, context.Encryption), context.Ids.Next(), context.Time,
            context.Logging.For("LogArchive.ArchiveStore"));
        Keys = new KeyReconciler(store, Node, context.Encryption, context.Logging.For("Roles.KeyFollower"))
        {
            ReplaceOtherKeys = Archive.Files.Keys.Rotate,
        };
        History = new HistoryStore(context.Paths.History, context.Time, context.Logging.For("Histories.HistoryStore"));
        Proposer = new FormatGuard(store, Node);
        Group = new LocalManagerGroup(Node, store);
        Admission = new GroupAdmission(Node, store, connector, context.Logging.For("Managers.GroupAdmission"));
        _joiner = new GroupJoiner(
            Node, new GroupClient(connector, context.Time), IPEndPoint.Parse(address), options.Managers,
            context.Logging.For("Managers.GroupEntry"));
        Receiver = new PeerReceiver(() => Node.Status, Node.ReceiveAsync, new PeerOptions())
        {
            AddressAnnounced = Transport.AddAddress, Connected = Transport.Connect, IsManager = IsManager,
        };
    }

    public StateStore Store { get; }

    public RaftNode Node { get; }

    public PeerTransport Transport { get; }

    public KeyReconciler Keys { get; }

    /// <summary>The time series of resource usage, which managers copy from each other outside Raft.</summary>
    public HistoryStore History { get; }

    /// <summary>The logs, events and audit entries of the cluster. They are outside Raft too.</summary>
    public ArchiveStore Archive { get; }

    /// <summary>The sessions of <c>exec --new</c> that this manager serves.</summary>
    public OneOffSessions OneOffs { get; } = new();

    /// <summary>For all callers except the leader's loops, which have their own proposer for each term.</summary>
    public IProposer Proposer { get; }

    public IManagerGroup Group { get; }

    public PeerReceiver Receiver { get; }

    public GroupAdmission Admission { get; }

    /// <summary>This member was permanently removed from the group, so its log may be deleted.</summary>
    public bool WasRemoved { get; private set; }

    public bool IsOnlyMember => Node.Status is { Membership.Members: [var only], Self: var self } && only.Id == self;

    /// <summary>Null unless this manager is the leader.</summary>
    public Dispatcher? Dispatcher => _leaderLoops?.Dispatcher;

    /// <summary>The leader's <c>ip:port</c>; empty if it is unknown or is this manager.</summary>
    public string LeaderAddress => RemoteLeaderAddress(Node.Status);

    /// <summary>The <c>ip:port</c> of the other managers, according to this manager's log.</summary>
    public IEnumerable<string> OtherManagers => OtherAddresses(Node.Status);

    /// <param name="address">the advertised <c>ip:port</c></param>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static ManagerReplica Start(
        StateStore store, string address, ManagerOptions options, LiveIdentity identity, HostContext context,
        INodeStreams streams)
    {
        var replica = new ManagerReplica(store, address, options, identity, context);
        replica._raftLoops.Start("log", replica.Node.RunAsync); // Raft's main loop
        replica._managerLoops.StartOnce("leadership", ct => replica.LeadAsync(streams, ct));
        replica._managerLoops.StartOnce("entry", replica.MaintainMembershipAsync); // joins the Raft group
        replica._managerLoops.Start( // periodically replaces the key that encrypts this manager's log
            "keys", new KeyRotation(replica.Node, context.Logging.For("Consensus.KeyRotation")).RunAsync);
        replica._managerLoops.Start("cluster keys", replica.Keys.RunAsync); // applies the unlock key and the CA
        replica._managerLoops.Start("history copy", ct => replica.ReplicateUsageAsync(identity, ct));
        replica._managerLoops.Start("log archive",
            new ArchiveUpkeep(replica.Archive, store, replica.Node.ReadBarrierAsync, context.Time).RunAsync);
        replica._managerLoops.Start("log archive copy", ct => replica.RepairArchiveAsync(identity, ct));
        replica._managerLoops.Start("quorum alarm", ct => replica.ReportQuorumLossAsync(identity.Current.NodeId, ct));
        replica._managerLoops.Start("one-off jobs",
            ct => replica.OneOffs.SweepAsync(store, replica.Proposer, identity.Current.NodeId, context.Time, ct));
        if (context.PluginHost is { } plugins)
            replica._managerLoops.Start(
                "plugins", new PluginReconciler(plugins, store, replica.Proposer, context.Time).RunAsync);
        return replica;
    }

    /// <summary>For a host that becomes a manager: completes when it belongs to the group.</summary>
    /// <exception cref="GroupException">the host could not join</exception>
    public Task JoinAsync(CancellationToken ct) => _joiner.JoinAsync(ct);

    public async Task WaitForRemovalAsync(CancellationToken ct)
    {
        await foreach (var status in Node.WatchAsync(ct))
            if (IsRemoved(status))
                return;
    }

    public static bool IsRemoved(MemberStatus status) =>
        status.IsRemoved || status.Membership.Find(status.Self) is null;

    /// <summary>Waits for a leader of a later term, which may be this manager. Null when Raft shuts down.</summary>
    public async Task<LeaderInfo?> NextLeaderAsync(ulong term, CancellationToken ct)
    {
        await foreach (var status in Node.WatchAsync(ct))
            if (status.Term > term && status.LeaderMember is { Address.Length: > 0 } leader)
                return new LeaderInfo { Term = status.Term, Address = leader.Address };
        return null;
    }

    /// <summary>For a single manager: waits until its log is applied. A failed proposal is only logged.</summary>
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

    /// <summary>Whether a node with a manager's certificate is still a manager, according to this replica.</summary>
    public bool IsManager(PeerIdentity peer) => ManagerRecognition.IsManager(Node.Status, Store.Current, peer.NodeId);

    /// <summary>Before a stop, so that the other managers need not wait until they notice it.</summary>
    public async Task HandOverLeadershipAsync()
    {
        var status = Node.Status;
        var hasSuccessor = status.Peers.Any(peer => peer is { Member.IsVoter: true, IsReachable: true });
        if (status.Role != RaftRole.Leader || !hasSuccessor)
            return;
        using var deadline = new Deadline(HandOverTimeout, _context.Time, CancellationToken.None);
        // If it fails, as when all managers stop at once, an election follows.
        await new MembershipChanges(Node).TransferLeadershipAsync(MemberId.None, deadline.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await _managerLoops.DisposeAsync();
        History.Dispose();
        Archive.Dispose();
        await _raftLoops.DisposeAsync();
        await Node.DisposeAsync();
        await Transport.DisposeAsync();
    }

    private static string RemoteLeaderAddress(MemberStatus status) =>
        status.Leader != status.Self ? status.LeaderMember?.Address ?? "" : "";

    private static IEnumerable<string> OtherAddresses(MemberStatus status) =>
        status.Membership.Members.Where(member => member.Id != status.Self).Select(member => member.Address);

    private async Task MaintainMembershipAsync(CancellationToken ct)
    {
        if (await _joiner.RunUntilRemovedAsync(ct))
        {
            WasRemoved = true;
            _onRemoved();
        }
    }

    private async Task ReportQuorumLossAsync(NodeId self, CancellationToken ct)
    {
        using var sender = WebhookSender.ForGroup(Node, _context.Time);
        var webhooks = new WebhookContext(Store, Proposer, sender, _context.Time) { Plugins = _context.Plugins };
        await new QuorumAlarm(webhooks, Group, self, ReadUncommittedAsync).RunAsync(ct);
    }

    /// <summary>The state including uncommitted entries: after a restart without quorum, none can commit.</summary>
    private async Task<StateSnapshot> ReadUncommittedAsync(CancellationToken ct)
    {
        var copy = new StateStore();
        try
        {
            await Node.ReadUncommittedAsync(copy, ct);
            return copy.Current;
        }
        catch (Exception e) when (e is ProposalException or LogException)
        {
            return Store.Current;
        }
    }

    private async Task ReplicateUsageAsync(LiveIdentity identity, CancellationToken ct)
    {
        using var client = new HistoryClient(ClusterConnector.ForNode(identity, _context.Time), _context.Time);
        var logger = _context.Logging.For("Histories.HistoryReplication");
        await new HistoryReplication(History, Sources, client.FetchAsync, _context.Time, logger).RunAsync(ct);

        HistorySources Sources() =>
            _leaderLoops is null ? new(IsLeader: false, [LeaderAddress]) : new(IsLeader: true, [.. OtherManagers]);
    }

    private async Task RepairArchiveAsync(LiveIdentity identity, CancellationToken ct)
    {
        using var client = new ArchiveClient(ClusterConnector.ForNode(identity, _context.Time), _context.Time);
        var logger = _context.Logging.For("LogArchive.ArchiveRepair");
        await new ArchiveRepair(Archive, () => OtherManagers, client.CopyAsync, _context.Time, logger).RunAsync(ct);
    }

    /// <summary>Returns when Raft has shut down. Raft's own loop logs the cause.</summary>
    private async Task LeadAsync(INodeStreams streams, CancellationToken ct)
    {
        while (await Node.AwaitLeadershipAsync(ct) is { } leadership)
        {
            LogBecameLeader(_logger, leadership.Term);
            _leaderLoops = new LeaderLoops(leadership, Store, Node, History, _context);
            await _leaderLoops.RunAsync(streams, ct);
            _leaderLoops = null;
            ct.ThrowIfCancellationRequested();
            LogLostLeadership(_logger, leadership.Term, leadership.EndReason);
        }
    }

    [LoggerMessage(LogLevel.Warning, "this manager is starting before all of its state is confirmed: {Why}")]
    private static partial void LogNotReady(ILogger logger, string why);

    [LoggerMessage(LogLevel.Information, "this manager is now the leader, in term {Term}")]
    private static partial void LogBecameLeader(ILogger logger, ulong term);

    [LoggerMessage(LogLevel.Information, "this manager is no longer the leader; it was leader in term {Term}: {Why}")]
    private static partial void LogLostLeadership(ILogger logger, ulong term, string why);
}
