using System.Security.Cryptography;
using Orchestrator.Control;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Leader.Autoscaling;
using Orchestrator.Manager.Leader.Backups;
using Orchestrator.Manager.Leader.Certificates;
using Orchestrator.Manager.Leader.Images;
using Orchestrator.Manager.Leader.Networks;
using Orchestrator.Manager.Leader.Traffic;
using Orchestrator.Manager.Leader.Volumes;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Manager.Usage.History;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Composition;

/// <summary>The leader's loops for one Raft term. Their proposals are fenced: they have no effect in another.</summary>
internal sealed class LeaderLoops
{
    private readonly Leadership _leadership;
    private readonly StateStore _store;
    private readonly RaftNode _raft;
    private readonly HistoryStore _history;
    private readonly FencedProposer _fenced;
    private readonly FormatGuard _proposer;
    private readonly HostContext _context;
    private volatile ControllerLoop? _autoscaler;
    private RemoteDataPathProbe? _remoteProbe; // set before the dispatcher runs

    public LeaderLoops(
        Leadership leadership, StateStore store, RaftNode node, HistoryStore history, HostContext context)
    {
        (_leadership, _store, _raft, _history, _context) = (leadership, store, node, history, context);
        _fenced = new FencedProposer(node, leadership);
        _proposer = new FormatGuard(store, _fenced);
        var localProbe = new DataPathProbe(context.Time);
        Dispatcher = new Dispatcher(
            new DispatchingContext(store, _proposer, context.Time, context.Ids)
            {
                ManagerAddresses = () =>
                [
                    .. node.Status.Membership.Members.Select(member => member.Address).Where(known => known.Length > 0),
                ],
                ApiHosts = state =>
                [
                    .. AccessSetup.HostsOf(
                        state, self: null, context.Options.Hostname, context.Options.TlsHosts.FirstOrDefault()?.Port),
                ],
                Incarnation = node.Status.Membership.Incarnation,
                Term = leadership.Term,
                Plugins = context.Plugins,
                Self = node.Status.Membership.Find(node.Status.Self)?.Node ?? "",
                ProbeDataPaths = async (nodes, ct) =>
                    await localProbe.RunAsync(nodes, ct) ?? await _remoteProbe!.RunAsync(store.Current, nodes, ct),
                Activate = service => _autoscaler?.Request(service.Value), // scales the service up from zero
                IsMember = id => ManagerRecognition.IsMember(node.Status, id), // of the Raft group
            },
            context.Logging.For("Dispatching.Dispatcher"));
    }

    public Dispatcher Dispatcher { get; }

    public async Task RunAsync(INodeStreams streams, CancellationToken ct)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(ct, _leadership.Lost);
        await using var loops = new LoopGroup(_context, _context.Logging.For("Roles.LeaderLoops"));
        _remoteProbe = new RemoteDataPathProbe(streams, _context.Time);
        loops.Start("dispatcher", Dispatcher.RunAsync);
        loops.StartOnce("addresses", SendManagerAddressesAsync);
        loops.Start("log format", CreateFormatUpgradeLoop().RunAsync);
        try
        {
            await MigrationBarrier.WaitAsync(_store, ended.Token);
            StartControllers(loops);
            StartClusterLoops(loops, streams);
            await StoredVersions.ConfirmAsync(_store, Dispatcher.ConnectedVersionOf, _context.Time, ended.Token);
            StartDataLoops(loops, streams);
            await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ended.Token);
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // The leadership has ended, or the daemon is stopping.
        }
    }

    private void StartControllers(LoopGroup loops)
    {
        var queries = new PrometheusPoller(_store, _context.Time);
        var forecasts = new ForecastLoop(_store, _history, _context.Time);
        IController[] controllers =
        [
            new ServiceController(), new NodeController(), new DependencyController(), new SchedulingController(),
            new RebalancingController(), new NetworkController(), new VolumeController(),
            new SuspensionController(), new MemoryEvictionController(), new DeploymentController(),
            new SourceReturnController(), new AbandonedPartController(),
            new AutoscaleController
            {
                Quota = QuotaHeadroom.MaxReplicas, Query = queries.Read,
                ForecastMinimum = forecasts.Floor, ForecastText = forecasts.Describe,
            },
        ];
        foreach (var controller in controllers)
        {
            // Each loop has its own instance, because Random is not thread-safe.
            var random = new Random(RandomNumberGenerator.GetInt32(int.MaxValue));
            var context = new ControllerContext(_store, _proposer, _context.Time, _context.Ids, random.NextDouble)
            {
                Usage = () => Dispatcher.Usage, Reports = () => Dispatcher.Confirmations.Current,
            };
            var loop = new ControllerLoop(controller, context, _context.Logging.For("Orchestration.ControllerLoop"));
            if (controller is AutoscaleController)
                _autoscaler = loop;
            loops.Start(controller.Name, loop.RunAsync);
        }
        loops.Start("queries", queries.RunAsync);
        loops.Start("forecasts", forecasts.RunAsync);
    }

    /// <summary>The first argument of <c>Start</c> only labels the loop in the log.</summary>
    private void StartClusterLoops(LoopGroup loops, INodeStreams streams)
    {
        var (time, logs) = (_context.Time, _context.Logging);
        loops.Start("managers", new ManagerLoop(_raft, _store, _proposer, logs.For("Managers.ManagerLoop")).RunAsync);
        loops.Start("ca", new CaRotationLoop(_store, _proposer, time, logs.For("Managers.CaRotationLoop")).RunAsync);
        loops.Start("ca expiry", new CaExpiryLoop(
            _store, _proposer, time, _context.Ids, logs.For("Managers.CaExpiryLoop")).RunAsync);
        loops.Start("canaries", new CanaryLoop(
            _store, _proposer, streams, time, logs.For("Leader.Traffic.CanaryLoop")).RunAsync);
        loops.Start("history", new RecordingLoop(_history, _store, () => Dispatcher.Usage, time).RunAsync);
        loops.StartOnce("news", RecordLeaderChangeAsync);
        loops.Start("hooks", DeliverWebhooksAsync);
        var raftMembers = new LocalManagerGroup(_raft, _store);
        var alerts = new ProblemLoop(_store, _proposer, raftMembers, time, logs.For("Problems.ProblemLoop"));
        loops.Start("problems", alerts.RunAsync);
        loops.Start("certificates", CreateCertificateLoop().RunAsync);
    }

    /// <summary>The loops that copy volumes and images, which no outdated node does.</summary>
    private void StartDataLoops(LoopGroup loops, INodeStreams streams)
    {
        var (time, logs) = (_context.Time, _context.Logging);
        var self = new NodeId(_raft.Status.Membership.Find(_raft.Status.Self)?.Node ?? "");
        var backups = new BackupContext(_store, _proposer, streams, time, _context.Ids, self);
        loops.Start("backups", new BackupLoop(backups, logs.For("Leader.Backups.BackupLoop")).RunAsync);
        loops.Start("repository checks", new RepositoryCheckLoop(
            backups, logs.For("Leader.Backups.RepositoryCheckLoop")).RunAsync);
        loops.Start("repository keys", new RepositoryKeyLoop(
            backups, logs.For("Leader.Backups.RepositoryKeyLoop")).RunAsync);
        loops.Start("restore tests", new RestoreTestLoop(backups, logs.For("Leader.Backups.RestoreTestLoop")).RunAsync);
        loops.Start("volume moves", new VolumeMoveLoop(_store, _proposer, streams, time, _context.Ids)
        {
            Logger = logs.For("Leader.Volumes.VolumeMoveLoop"),
        }.RunAsync);
        loops.Start("images", new ImageLoop(
            _store, _proposer, streams, time, logs.For("Leader.Images.ImageLoop")) { Self = self }.RunAsync);
    }

    private async Task SendManagerAddressesAsync(CancellationToken ct)
    {
        await foreach (var _ in _raft.WatchAsync(ct)) // ends when Raft shuts down; Raft's own loop logs the cause
            Dispatcher.ManagersChanged();
    }

    /// <summary>Records the leader change once, so that it appears in the cluster's events.</summary>
    private async Task RecordLeaderChangeAsync(CancellationToken ct)
    {
        var status = _raft.Status;
        try
        {
            // The first leader of a cluster has no node row yet. Its event is the creation of that node.
            if (status.Membership.Find(status.Self) is { } self
                && _store.Current.Node(new NodeId(self.Node)) is not null)
                await _proposer.ProposeAsync(new Transaction { At = _context.Now, Leader = self.Node }, ct);
        }
        catch (ProposalException)
        {
            // The leadership was lost. The next leader records its own event.
        }
    }

    private async Task DeliverWebhooksAsync(CancellationToken ct)
    {
        using var sender = WebhookSender.ForGroup(_raft, _context.Time); // gets the managers' addresses from Raft
        var context = new WebhookContext(_store, _proposer, sender, _context.Time) { Plugins = _context.Plugins };
        var logger = _context.Logging.For("Leader.Webhooks.HookLoop");
        await using var deadMansSwitch = new LoopGroup(_context, logger); // pings external monitors
        deadMansSwitch.Start("heartbeats", new HeartbeatLoop(context, logger).RunAsync);
        await new HookLoop(context, logger).RunAsync(ct);
    }

    private CertificateLoop CreateCertificateLoop() => new(
        new CertificateContext(
            _store, _proposer, _context.Time, () => RandomNumberGenerator.GetInt32(int.MaxValue) / (double)int.MaxValue)
        {
            CheckChallenge = ChallengeCheck.OverNetwork(_context.Time).RunAsync,
            CreateHandler = AcmeConnection.CreateHandler,
        },
        _context.Logging.For("Certificates.CertificateLoop"));

    private FormatUpgradeLoop CreateFormatUpgradeLoop() => new(
        _raft, _store, _fenced,
        (state, format) => FormatMigration.To(format, state, new NetworkId(_context.Ids.Next()), _context.Now),
        _context.Logging.For("Managers.LevelLoop"));
}
