using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Images;
using Orchestrator.NodeAgent.LogArchive;
using Orchestrator.NodeAgent.Logs.Otlp;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Standalone;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Usage;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent;

/// <summary>
/// The part of the daemon that runs the tasks assigned to this host. Tasks keep running when the agent stops or
/// crashes, and the next agent adopts them.
/// </summary>
public sealed partial class Agent : IDisposable
{
    /// <summary>A hung runtime must not keep the node from connecting to the managers.</summary>
    private static readonly TimeSpan FirstDescribeTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(10);

    private readonly ContainerLister _lister;
    private readonly AgentContext _context;
    private readonly EngineMonitor _engineMonitor;
    private readonly RuntimeCalls _runtimeCalls;
    private readonly LocalPorts _ports;
    private readonly Worker _worker;
    private readonly AgentStateFile _stateFile;
    private readonly ManagerList _managers;
    private readonly Fence _fence; // stops at-most-once (exclusive) tasks when the lease from the leader expires
    private readonly SessionStatus _status = new();
    private readonly SessionLoop _sessions;
    private readonly CertificateRenewal _renewal;
    private readonly TrustReconciler _trust;
    private readonly EngineNetworkReconciler _engineNetworks;
    private readonly StandaloneLoops _standalone; // standalone containers on cluster networks
    private readonly CheckSocketServer _checkSocket;
    private readonly VolumeAgent _volumes;
    private readonly ImageAgent _images;
    private readonly ImageGuard _imageGuard; // protects needed images that are in no registry from a prune
    private readonly TaskMeter _meter;
    private readonly UsageSampler _usage;
    private readonly StreamServer _streams;
    private readonly SinkLoops _logSinks;
    private readonly ArchiveCollector _archive;
    private readonly TaskLogExport _logExport;
    private readonly ILogger _log;

    public Agent(AgentContext context)
    {
        _context = context;
        _log = context.Loggers.For("Agents.Agent");
        var outbox = new StatusOutbox(context.Clock);
        _lister = new ContainerLister(context.Runtime, context.Clock);
        RunnerTable? runners = null; // dependencies are circular: callbacks use "!" for parts that are created later
        var storage = new NodeStorage(context, () => runners!.Records());
        _engineMonitor = new EngineMonitor(context, storage, new EngineEvents
        {
            Changed = () => _sessions!.Wake(), Recovered = OnEngineRecovered,
            Unavailable = outage => _worker!.Apply(outage),
        });
        _archive = new ArchiveCollector(context, () => runners!.Records(), () => _managers!);
        var engineUse = new EngineUseClient(this, context.Identity, context.Clock);
        _runtimeCalls = new RuntimeCalls(context, _lister, () => _engineMonitor.Current)
        {
            BeforeRemoval = _archive.SaveOutputAsync, QueryLeader = engineUse.ReadAsync,
        };
        runners = new RunnerTable(context, _runtimeCalls, new TaskRunnerEvents
        {
            Changed = TaskChanged,
            SaveNow = () => _stateFile!.Save(),
            StatusChanged = outbox.Put,
            CallFailed = CallFailed,
        })
        {
            CloneCheck = _status.CloneCheck,
        };
        _runtimeCalls.Populator.Tasks = runners.Records;
        if (context.Sockets is { } sockets)
            sockets.Listeners.Refused = (path, request) =>
                runners.All().FirstOrDefault(runner => sockets.PathOf(runner.TaskId) == path)?.RecordRefusal(request);

        _volumes = new VolumeAgent(context, _engineMonitor, runners);
        _meter = new TaskMeter(context, runners);
        _logSinks = LogSink.Loops(context, runners.Records);
        _logExport = new TaskLogExport(context, runners.Records);
        _usage = new UsageSampler(context, () => runners.Records())
        {
            Sampled = () => _sessions!.Wake(), PressureChanged = _engineMonitor.SetMemoryPressure,
        };
        _images = new ImageAgent(context, storage, runners, _engineMonitor.RequestRefresh);
        _imageGuard = new ImageGuard(context, storage, engineUse.ReadAsync);
        storage.Images?.Changed = () =>
        {
            _engineMonitor.OnNetworkingOrImagesChanged();
            _imageGuard.ImagesChanged();
        };
        _streams = new StreamServer(context, new StreamHandlers(context, runners, _images).For);
        _ports = new LocalPorts(context.Network, runners.Records, () => _engineMonitor.Current.RunsContainers);
        _worker = new Worker(context, runners, outbox, _lister) { ListFailed = _engineMonitor.RequestRefresh };
        _managers = new ManagerList(context.Options.Managers, context.Options.BootstrapManagers);
        _stateFile = new AgentStateFile(
            context, () => new AgentState { Tasks = runners.Records(), Session = _managers.Settings });

        var networks = new KnownNetworks();
        _engineNetworks = new EngineNetworkReconciler(context, networks);
        _standalone = new StandaloneLoops(context, _managers, networks);
        _checkSocket = new CheckSocketServer(context, networks);
        networks.Changed = areNetworksChanged =>
        {
            _engineNetworks.RequestSync(isUrgent: areNetworksChanged);
            _standalone.OnNetworksChanged();
            _checkSocket.OnNetworksChanged();
        };

        var lease = new ManagerLease(
            Path.Combine(context.Options.DataDirectory, ManagerLease.FileName), context.Uptime,
            context.Loggers.For("Agents.ManagerLease"));
        _fence = new Fence(context, runners, lease) { OnLeaseNeeded = () => _sessions!.Wake() };
        var session = new AgentSessionContext(_worker, outbox, _engineMonitor, _managers)
        {
            Networks = networks, SettingsChanged = OnSettingsChanged, Lease = lease, Fence = _fence, Volumes = _volumes,
            Streams = _streams, Usage = _usage, Status = _status,
        };
        _trust = new TrustReconciler(context, _managers, OnIdentityRenewed, () => _renewal!.Wake());
        _sessions = new SessionLoop(context, session) { Failed = _trust.SessionFailed };
        _renewal = new CertificateRenewal(context, _managers, _trust);
        outbox.Ready = _sessions.Wake;
        context.Network.Changed = OnNetworkChanged;
    }

    /// <summary>The runtime's last description. <see cref="NodeDescription.RuntimeError"/> holds any failure.</summary>
    public NodeDescription Description => _engineMonitor.Current;

    /// <inheritdoc cref="TaskMeter.ReadAsync"/>
    public Task<ImmutableArray<TaskResourceUsage>> ReadUsageAsync(CancellationToken ct) => _meter.ReadAsync(ct);

    /// <summary><c>ip:port</c> of the known managers, the preferred one first.</summary>
    public ImmutableArray<string> Managers => _managers.Known;

    /// <summary>The desired role that the managers last sent; null if they never sent one.</summary>
    public NodeRole? DesiredRole => _managers.Settings.Role;

    public bool HasSession => _managers.HasSession;

    /// <inheritdoc cref="SessionStatus.Failure"/>
    public SessionFailure? SessionFailure => _status.Failure;

    /// <inheritdoc cref="ManagerList.Suggest"/>
    public void SuggestManager(string manager) => _managers.Suggest(manager);

    /// <inheritdoc cref="TrustReconciler.TryCatchUpAsync"/>
    public Task<bool> TryCatchUpAsync(string manager, CancellationToken ct) =>
        _trust.TryCatchUpAsync(manager, LogLevel.Debug, ct);

    /// <summary>Runs until cancelled. If one loop fails, all stop and its exception is thrown.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var state = _stateFile.Load();
        _managers.Update(state.Session);
        var tasks = new ExclusiveTaskFiles(_context.Options.DataDirectory, _log).MarkFenced(state.Tasks);
        await Task.WhenAll(_worker.RestoreAsync(tasks, ct), _engineMonitor.RefreshAsync(FirstDescribeTimeout, ct));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task[] loops =
        [
            _worker.RunAsync(stop.Token), _engineMonitor.RunAsync(stop.Token), _stateFile.RunAsync(stop.Token),
            _renewal.RunAsync(stop.Token), _sessions.RunAsync(stop.Token), _engineNetworks.RunAsync(stop.Token),
            .. _standalone.Start(stop.Token), _fence.RunAsync(stop.Token),
            _trust.ReconcileAsync(stop.Token), _trust.CatchUpAsync(stop.Token),
            _volumes.WatchAsync(stop.Token), _volumes.RunRemovalsAsync(stop.Token), _streams.RunAsync(stop.Token),
            _usage.RunAsync(stop.Token), _logSinks.RunAsync(stop.Token), _volumes.WriteIdentitiesAsync(stop.Token),
            _imageGuard.RunAsync(stop.Token), _checkSocket.RunAsync(stop.Token), _logExport.RunAsync(stop.Token),
            _archive.RunAsync(stop.Token), _volumes.SweepAsync(stop.Token),
        ];
        await AwaitAllAsync(loops, stop);
        ct.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Stops and removes every task of this cluster, as when the node leaves. <see cref="RunAsync"/> must be running.
    /// Other nodes get time to stop routing new connections to the tasks. Then the session closes, and stays closed
    /// until <see cref="ResumeSessions"/>, because a session would bring the tasks back.
    /// </summary>
    /// <exception cref="RuntimeException">the runtime does not respond</exception>
    public async Task StopAllTasksAsync(CancellationToken ct)
    {
        var reachesManagers = HasSession && !_sessions.IsRemoved;
        if (!_sessions.IsRemoved && _worker.LeaveLoadBalancing("its node is leaving the cluster"))
            await Task.Delay(TaskStepper.PropagationDelay, _context.Clock, ct);
        try
        {
            await _sessions.PauseAsync(ct);
        }
        catch (OperationCanceledException)
        {
            LogSessionNotClosed();
            throw;
        }
        await _worker.StopAllAsync(ct);
        if (reachesManagers)
            await _archive.SendAllAsync(ct);
        await _imageGuard.ReleaseAsync(ct);
    }

    /// <summary>
    /// If the host is shutting down, removes it and its tasks from load balancing, and stops the tasks, which the
    /// managers replace. Without a session they could not be replaced, so the engine is left to stop them.
    /// </summary>
    public async Task PrepareForExitAsync(CancellationToken ct)
    {
        if (!await _context.IsHostStopping(_context.Clock, ct))
            return;
        LogHostShutdown();
        _engineMonitor.OnHostShutdown();
        await _context.Network.LeaveLoadBalancersAsync(ct);
        // An election, such as after another manager's shutdown, interrupts the session.
        var start = _context.Clock.GetTimestamp();
        while (!HasSession && _context.Clock.GetElapsedTime(start) < SessionTimeout)
            await Task.Delay(TimeSpan.FromMilliseconds(100), _context.Clock, ct);
        if (HasSession)
            await _worker.StopForShutdownAsync(ct);
    }

    /// <summary>Cancels a leave: the node reconnects, and the managers send its assignments again.</summary>
    public void ResumeSessions()
    {
        _worker.RejoinLoadBalancing();
        _sessions.Resume();
    }

    public void Dispose()
    {
        _worker.Dispose();
        _runtimeCalls.Dispose();
        _images.Dispose();
        _lister.Dispose();
        _sessions.Dispose();
    }

    /// <summary>Stops all loops when one fails. Only the session loop ends normally, on node removal.</summary>
    private static async Task AwaitAllAsync(Task[] loops, CancellationTokenSource stop)
    {
        await foreach (var ended in Task.WhenEach(loops))
            if (!ended.IsCompletedSuccessfully)
                await stop.CancelAsync();
        foreach (var failed in loops.Where(part => part.IsFaulted))
            await failed;
    }

    private void OnIdentityRenewed()
    {
        _sessions.Reconnect();
        _context.Options.IdentityChanged();
    }

    private void OnSettingsChanged()
    {
        _stateFile.Changed();
        _trust.SetDesired(_managers.Settings.Trust);
        _usage.SetPeriod(_managers.Settings.UsagePeriod);
        _renewal.Wake();
        _archive.OnSettingsChanged();
    }

    private void OnEngineRecovered()
    {
        _worker.Recover();
        _standalone.EngineRecovered();
        _engineNetworks.RequestSync(isUrgent: true);
    }

    private void TaskChanged()
    {
        _stateFile.Changed();
        _ports.Refresh();
        _archive.OnTaskChanged();
    }

    private void OnNetworkChanged()
    {
        _engineMonitor.OnNetworkingOrImagesChanged();
        _sessions.Wake();
    }

    private void CallFailed(TaskId task, Step.Call call, RuntimeException error)
    {
        AgentInstruments.FailedCalls.Add(1);
        LogCallFailed(task.Value, call.GetType().Name, error.Message);
        if (error.Failure == RuntimeFailure.Unavailable)
            _engineMonitor.RequestRefresh();
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "the host is shutting down: stopping this node's tasks")]
    private partial void LogHostShutdown();

    [LoggerMessage(Level = LogLevel.Warning, Message = "the session with the managers did not close in time")]
    private partial void LogSessionNotClosed();

    [LoggerMessage(Level = LogLevel.Information, Message = "task {Task}: {Call} failed: {Error}")]
    private partial void LogCallFailed(string task, string call, string error);
}
