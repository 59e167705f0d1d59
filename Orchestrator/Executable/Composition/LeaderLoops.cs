using System.Security.Cryptography;
using Orchestrator.Control;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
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
using Orchestrator.Manager.Usage.History;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Composition;

/// <summary>All that a manager does because it leads. It is made anew for each leadership and ends with it.</summary>
internal sealed class LeaderLoops
{
    private readonly Leadership _leadership;
    private readonly StateStore _store;
    private readonly RaftNode _node;
    private readonly HistoryStore _history;
    private readonly FencedProposer _fenced;
    private readonly LevelGuard _proposer;
    private readonly HostContext _context;
    private volatile ControllerLoop? _autoscaler;

    /// <summary>Set before the dispatcher runs.</summary>
    private RemoteDataPathProbe? _remoteProbe;

    public LeaderLoops(
        Leadership leadership, StateStore store, RaftNode node, HistoryStore history, HostContext context)
    {
        (_leadership, _store, _node, _history, _context) = (leadership, store, node, history, context);
        _fenced = new FencedProposer(node, leadership);
        _proposer = new LevelGuard(store, _fenced);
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
                    .. AccessSetup.HostsOf(state, self: null, context.Options.Hostname,
                        context.Options.TlsHosts.FirstOrDefault()?.Port ?? Defaults.ApiPort),
                ],
                Incarnation = node.Status.Membership.Incarnation,
                Term = leadership.Term,
                Plugins = context.Plugins,
                Self = node.Status.Membership.Find(node.Status.Self)?.Node ?? "",
                ProbeDataPaths = async (nodes, ct) =>
                    await localProbe.RunAsync(nodes, ct) ?? await _remoteProbe!.RunAsync(store.Current, nodes, ct),
                Activate = service => _autoscaler?.Request(service.Value),
                IsMember = id => ManagerRecognition.IsMember(node.Status, id),
            },
            context.Logging.For("Dispatching.Dispatcher"));
    }

    public Dispatcher Dispatcher { get; }

    /// <summary>Until the leadership is lost, or until cancelled.</summary>
    public async Task RunAsync(NodeStreams streams, CancellationToken ct)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(ct, _leadership.Lost);
        await using var loops = new LoopGroup(_context, _context.Logging.For("Roles.LeaderLoops"));
        var queries = new PrometheusPoller(_store, _context.Time);
        var forecasts = new ForecastLoop(_store, _history, _context.Time);
        IController[] controllers =
        [
            new ServiceController(), new NodeController(), new DependencyController(), new SchedulingController(),
            new RebalancingController(), new NetworkController(), new VolumeController(),
            new SuspensionController(), new MemoryEvictionController(), new DeploymentController(),
            new AutoscaleController
            {
                Quota = QuotaHeadroom.MaxReplicas, Query = queries.Read,
                Floor = forecasts.Floor, ForecastText = forecasts.Describe,
            },
        ];
        foreach (var controller in controllers)
        {
            var loop = LoopOf(controller);
            if (controller is AutoscaleController)
                _autoscaler = loop;
            loops.Start(controller.Name, loop.RunAsync);
        }
        loops.Start("queries", queries.RunAsync);
        loops.Start("forecasts", forecasts.RunAsync);
        _remoteProbe = new RemoteDataPathProbe(streams, _context.Time);
        loops.Start("dispatcher", Dispatcher.RunAsync);
        loops.Start("managers", Keeper().RunAsync);
        loops.Start("level", Levels().RunAsync);
        loops.Start("ca", new CaRotationLoop(
            _store, _proposer, _context.Time, _context.Logging.For("Managers.CaRotationLoop")).RunAsync);
        loops.Start("ca expiry", new CaExpiryLoop(
            _store, _proposer, _context.Time, _context.Ids, _context.Logging.For("Managers.CaExpiryLoop")).RunAsync);
        loops.Start("canaries", new CanaryLoop(
            _store, _proposer, streams, _context.Time, _context.Logging.For("Leader.Traffic.CanaryLoop")).RunAsync);
        var self = new NodeId(_node.Status.Membership.Find(_node.Status.Self)?.Node ?? "");
        var backups = new BackupContext(_store, _proposer, streams, _context.Time, _context.Ids, self);
        loops.Start("backups", new BackupLoop(backups, _context.Logging.For("Leader.Backups.BackupLoop")).RunAsync);
        loops.Start("repository checks", new RepositoryCheckLoop(
            backups, _context.Logging.For("Leader.Backups.RepositoryCheckLoop")).RunAsync);
        loops.Start("history", new RecordingLoop(_history, _store, () => Dispatcher.Usage, _context.Time).RunAsync);
        loops.Start("addresses", FollowMembersAsync);
        loops.Start("news", SayWhoLeadsAsync);
        loops.Start("hooks", TellHooksAsync);
        loops.Start("problems", new ProblemLoop(
            _store, _proposer, new LocalManagerGroup(_node, _store), _context.Time,
            _context.Logging.For("Problems.ProblemLoop")).RunAsync);
        loops.Start("certificates", Certificates().RunAsync);
        loops.Start("volume moves", new VolumeMoveLoop(_store, _proposer, streams, _context.Time, _context.Ids)
        {
            Logger = _context.Logging.For("Leader.Volumes.VolumeMoveLoop"),
        }.RunAsync);
        loops.Start("images", new ImageLoop(
            _store, _fenced, streams, _context.Time, _context.Logging.For("Leader.Images.ImageLoop"))
        {
            Self = self,
        }.RunAsync);
        await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ended.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task FollowMembersAsync(CancellationToken ct)
    {
        await foreach (var _ in _node.WatchAsync(ct))
            Dispatcher.ManagersChanged();
        // The log has ended, and says why itself.
        await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ct);
    }

    /// <summary>Once, for the cluster's events.</summary>
    private async Task SayWhoLeadsAsync(CancellationToken ct)
    {
        var status = _node.Status;
        try
        {
            // The first leader of a cluster has no row yet, and is told as a new node.
            if (status.Membership.Find(status.Self) is { } self
                && _store.Current.Node(new NodeId(self.Node)) is not null)
                await _fenced.ProposeAsync(new Transaction { At = _context.Now, Leader = self.Node }, ct);
        }
        catch (ProposalException)
        {
            // Nobody leads: the next one will say so.
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, ct);
    }

    private async Task TellHooksAsync(CancellationToken ct)
    {
        using var sender = HookSender.ForGroup(_node, _context.Time);
        var context = new HookContext(_store, _proposer, sender, _context.Time) { Plugins = _context.Plugins };
        var logger = _context.Logging.For("Leader.Webhooks.HookLoop");
        await using var heartbeats = new LoopGroup(_context, logger);
        heartbeats.Start("heartbeats", new HeartbeatLoop(context, logger).RunAsync);
        await new HookLoop(context, logger).RunAsync(ct);
    }

    private CertificateLoop Certificates() => new(
        new CertificateContext(
            _store, _proposer, _context.Time, () => RandomNumberGenerator.GetInt32(int.MaxValue) / (double)int.MaxValue)
        {
            CheckChallenge = ChallengeCheck.OverNetwork(_context.Time).RunAsync,
            CreateHandler = AcmeConnection.CreateHandler,
        },
        _context.Logging.For("Certificates.CertificateLoop"));

    private ManagerLoop Keeper() => new(_node, _store, _proposer, _context.Logging.For("Managers.ManagerLoop"));

    private LevelLoop Levels() => new(
        _node, _store, _fenced,
        (state, level) => FormatMigration.To(level, state, new NetworkId(_context.Ids.Next()), _context.Now),
        _context.Logging.For("Managers.LevelLoop"));

    private ControllerLoop LoopOf(IController controller)
    {
        // Each loop has its own: Random is not for several threads.
        var random = new Random(RandomNumberGenerator.GetInt32(int.MaxValue));
        var context = new ControllerContext(_store, _proposer, _context.Time, _context.Ids, random.NextDouble)
        {
            Usage = () => Dispatcher.Usage,
        };
        return new ControllerLoop(controller, context, _context.Logging.For("Orchestration.ControllerLoop"));
    }
}
