using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Doctor;
using Orchestrator.Executable.Recovery;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Clustering;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>Implements <c>docker swarm init</c>, <c>join</c>, <c>leave</c> and <c>unlock</c> for this host, one at a
/// time. Its membership is none, worker or manager. "Locked" means that autolock has encrypted its files, and it awaits
/// the key. A clone is a host with a copy of another host's node identity, such as a duplicated VM.</summary>
internal sealed partial class LocalNode : ILocalNode, IAsyncDisposable
{
    private static readonly TimeSpan ShutdownWaitForCommand = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RemovalRetryDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FencePollInterval = TimeSpan.FromMilliseconds(500);

    private readonly HostContext _context;
    private readonly DataPaths _paths;
    private readonly StoredNodeFile _stateFile;
    private readonly IdentityDirectory _identities;
    private readonly ILogger _logger;
    private readonly LocalEngine _localEngine;
    private readonly LeaveSteps _leaveSteps;
    private readonly WorkerRejoin _rejoin;
    private readonly RoleLoop _roleLoop;
    private readonly IdentityWatch _identityWatch;
    private readonly DiagnosticsReader _diagnostics;
    private readonly RegistryClient _registries;
    private readonly LocalNetworks _networks;
    private readonly SemaphoreSlim _commandLock = new(1);
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Channel<RunningNode> _removalNotices = Channel.CreateBounded<RunningNode>(1);
    private volatile RunningNode? _runningNode;
    private volatile StoredNode? _lockedState; // null unless the node is locked

    /// <summary>The idempotency key of a join that has not returned a certificate yet.</summary>
    private string? _joinKey;

    public LocalNode(HostContext context)
    {
        _context = context;
        _paths = context.Paths;
        _stateFile = new StoredNodeFile(_paths.Root);
        _identities = new IdentityDirectory(_paths.Root, context.Encryption);
        _logger = context.Logging.For("NodeMembership.LocalNode");
        _leaveSteps = new LeaveSteps(context, _logger);
        _rejoin = new WorkerRejoin(context);
        _roleLoop = new RoleLoop(context, _stateFile, () => _runningNode, _logger);
        _identityWatch = new IdentityWatch(context.Time);
        _localEngine = HostDescription.Read(context.Options);
        _diagnostics = new DiagnosticsReader(context, () => new PosixDisk());
        _registries = new RegistryClient(context.Options.InsecureRegistries, context.Time);
        _networks = RuntimeFactory.NetworksOf(context);
        Api = new ApiContext(this, _registries) { LogLevels = context.LogLevels, Time = context.Time };
        _registries.Engine = new EngineRegistryClient(Api);
    }

    public ApiContext Api { get; }

    /// <summary>Null while this host is in no cluster, or is locked.</summary>
    public RunningNode? Current => _runningNode;

    /// <summary>Null unless automatic discovery of managers is enabled.</summary>
    public Func<CancellationToken, Task<DiscoveryDiagnostics>>? DiagnoseDiscovery { private get; set; }

    public LocalEngine Engine => _runningNode is { } current ? _localEngine.With(current.Description) : _localEngine;

    public ILocalNetworks? Networks => _runningNode?.State.Runtime == RuntimeFactory.Docker ? _networks : null;

    public string? EngineSocket => UsesDocker ? _context.Options.DockerSocket : null;

    private bool UsesDocker => _runningNode is { } current
        ? current.State.Runtime == RuntimeFactory.Docker
        : _context.Options.Runtime != RuntimeChoice.Process && File.Exists(_context.Options.DockerSocket);

    public LocalNodeStatus Status => _runningNode?.Status ?? (_lockedState is { } locked
        ? new LocalNodeStatus
        {
            Role = LocalNodeRole.Manager, NodeId = new NodeId(locked.NodeId), IsLocked = true,
            Error = NodeRoleErrors.Locked,
        }
        : new LocalNodeStatus());

    /// <summary>Resumes the stored membership, or else cleans up after an interrupted init or join.</summary>
    /// <exception cref="OptionException">the stored state cannot be used</exception>
    public async Task ResumeAsync()
    {
        try
        {
            _context.Encryption.Load();
        }
        catch (InvalidDataException exception)
        {
            throw new OptionException(exception.Message);
        }
        if (_stateFile.Load() is not { } state)
        {
            DeleteLocalState();
            await LeaveFormerNetworksAsync();
            return;
        }
        if (_context.Encryption.IsLocked)
        {
            _lockedState = state;
            LogLocked(_logger);
            return;
        }
        var identity = new LiveIdentity(NodeSetup.Load(_identities, _paths.Root));
        if (ManagerCertificate.RenewInvalid(state, identity, _context))
            _identities.Save(identity.Current);
        (state, var manager) = await _roleLoop.ResumeAsync(state, identity);
        StartRunningNode(state, identity, manager);
        LogResumed(_logger, state.NodeId, state.Manager ? "manager" : "worker");
    }

    public async Task UnlockAsync(byte[] key, CancellationToken ct)
    {
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_lockedState is null)
            throw ApiException.Conflict("swarm is not locked");
        if (!_context.Encryption.TryUnlock(key))
            throw new ApiException(401, "swarm could not be unlocked: invalid key provided");
        await ResumeOrExitAsync();
        _lockedState = null;
    }

    public async Task ApplyUnlockKeyAsync(CancellationToken ct)
    {
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_runningNode?.Manager?.Replica.Store is not { Current.Cluster: not null } store)
            return;
        FileErrors.OrThrow(
            () => _context.Encryption.ApplyKey(() => store.Current.Cluster!.UnlockKey),
            e => ApiException.Unavailable("the cluster was updated, but this manager cannot store the change yet and "
                + $"keeps retrying: {e.Message}. Get the current key now: swarmnet unlock-key"));
    }

    public async Task<string> InitAsync(InitCommand command, CancellationToken aborted)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(aborted, _shutdown.Token);
        var ct = linked.Token;
        using var scope = await _commandLock.AcquireAsync(ct);
        if (command.ForceNewCluster)
            return await ForceNewClusterAsync(command, ct);
        NodeRoleErrors.RequireNotMember(Status);
        var addresses = NodeSetup.ChooseAddresses(command.ListenAddress, command.AdvertiseAddress, _context);
        var dataAddress = NodeSetup.ChooseDataAddress(command.DataPathAddress);
        var runtime = await NodeSetup.ChooseRuntimeAsync(_context, ct);
        var id = await RunWithRollbackAsync(async undo =>
        {
            using var bootstrap = ClusterBootstrap.Create(command.Spec, _context);
            _context.Encryption.ApplyKey(() => bootstrap.UnlockKey);
            var first = new FirstManager(bootstrap.Identity, addresses, runtime, dataAddress);
            var state = await StartFirstManagerAsync(
                first, address => bootstrap.FirstTransaction(command, address, runtime, _context), undo, ct);
            LogCreated(_logger, state.ClusterId, state.NodeId);
            return state.NodeId;
        });
        await _runningNode!.Manager!.WaitUntilReadyAsync(new NodeId(id), ct);
        return id;
    }

    public async Task JoinAsync(JoinCommand command, CancellationToken aborted)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(aborted, _shutdown.Token);
        var ct = linked.Token;
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_runningNode is { } member)
        {
            await RejoinAsync(member, command, ct);
            return;
        }
        NodeRoleErrors.RequireNotMember(Status);
        await JoinAsNonMemberAsync(command, _ => Task.FromResult(command.RemoteAddresses), ct);
    }

    private async Task RejoinAsync(RunningNode member, JoinCommand command, CancellationToken ct)
    {
        using var renewed = await _rejoin.RenewAsync(member, command, ct);
        var state = member.State with { Managers = [.. command.RemoteAddresses] };
        _runningNode = null;
        try
        {
            await member.DisposeAsync();
            _identities.Save(renewed);
            _stateFile.Save(state);
        }
        finally
        {
            await ResumeOrExitAsync();
        }
    }

    /// <summary>Joins automatically, with the daemon's token file. Skips a current or former cluster member.</summary>
    /// <param name="managers">returns the addresses to keep, once this host has its certificate</param>
    /// <exception cref="ApiException">the join failed; nothing is left of the attempt</exception>
    public async Task JoinUnattendedAsync(
        JoinCommand command, Func<LiveIdentity, Task<ImmutableArray<string>>> managers, CancellationToken ct)
    {
        using var scope = await _commandLock.AcquireAsync(ct);
        // Check the file, not the status: a member that failed to restart is inactive, and a join would erase its log.
        if (_stateFile.IsNewHost)
            await JoinAsNonMemberAsync(command, managers, ct);
    }

    private async Task JoinAsNonMemberAsync(
        JoinCommand command, Func<LiveIdentity, Task<ImmutableArray<string>>> managers, CancellationToken ct)
    {
        var addresses = NodeSetup.ChooseForJoin(command.ListenAddress, command.AdvertiseAddress, _context);
        var dataAddress = NodeSetup.ChooseDataAddress(command.DataPathAddress);
        var runtime = await NodeSetup.ChooseRuntimeAsync(_context, ct);
        await RunWithRollbackAsync(async undo =>
        {
            using var former = _rejoin.LoadExpired(); // lets a worker with an expired certificate keep its node ID
            var joined = await RequestCertificateAsync(command, former, ct);
            var state = new StoredNode
            {
                NodeId = joined.NodeId.Value,
                ClusterId = joined.ClusterId.Value,
                ListenAddress = addresses?.Listen.ToString() ?? command.ListenAddress,
                AdvertiseAddress = addresses?.Advertise.ToString() ?? "",
                DataAddress = dataAddress,
                Runtime = runtime,
            };
            var identity = new LiveIdentity(joined);
            var rollback = new JoinRollback(identity, command.RemoteAddresses, _context, _logger);
            if (joined.NodeId != former?.NodeId) // a failed join removes only a node that it has created
                undo.Add(rollback);
            var known = await managers(identity);
            state.Managers = [.. known];
            RunningManager? manager = null;
            if (joined.Role == NodeRole.Manager)
            {
                (state, manager) = await _roleLoop.StartManagerAsync(state, identity, command.RemoteAddresses, ct);
                state.Managers = [.. known]; // the new state has only the command's addresses
                rollback.Manager = manager;
                await manager.Replica.JoinAsync(ct);
            }
            _stateFile.Save(state);
            StartRunningNode(state, identity, manager);
            _rejoin.DeleteExpired();
            LogJoined(_logger, state.ClusterId, state.NodeId);
            return state.NodeId;
        });
    }

    private async Task<NodeIdentity> RequestCertificateAsync(
        JoinCommand command, NodeIdentity? former, CancellationToken ct)
    {
        _joinKey ??= _context.Ids.Next();
        using var network = RunningNode.NetworkOf(new StoredNode(), _context);
        var host = new JoiningHost(_context.Options.Hostname, command.Availability, _joinKey)
        {
            Former = former, Network = await network.ProbeForJoinAsync(ct),
        };
        var joined = await ClusterJoin.RunAsync(command, host, _context, ct);
        _joinKey = null;
        _identities.Save(joined);
        return joined;
    }

    /// <remarks>Runs to completion even if the client disconnects, so that a node never leaves partially.</remarks>
    public async Task LeaveAsync(bool force, CancellationToken aborted)
    {
        using var scope = await _commandLock.AcquireAsync(aborted);
        var ct = _shutdown.Token;
        if (_lockedState is { } locked)
        {
            await _leaveSteps.RemoveTasksAsync(locked, ct);
            EndStoredMembership();
            DeleteLocalState();
            _lockedState = null;
            LogLeft(_logger, locked.ClusterId);
            return;
        }
        if (_runningNode is not { } current)
            throw ApiException.Unavailable("This node is not part of a swarm");
        if (current.Manager is { Replica.IsOnlyMember: false } manager)
            await _leaveSteps.StepDownAsync(ContextOf(manager), manager.Replica, ct);
        await _leaveSteps.CloseGatewayAsync(current, force, ct);
        await _leaveSteps.StopTasksAsync(current, force, ct);
        // A clone shares its identity with another host, which the managers must not mark as having left.
        if (current.Agent.SessionFailure is not { IsClone: true })
            await ClusterJoin.NotifyLeaveAsync(current, _context, ct);
        _rejoin.KeepIfExpired(current);
        await EndMembershipAsync(current);
        LogLeft(_logger, current.State.ClusterId);
    }

    public async Task<RestoredCluster> RestoreAsync(RestoreCommand command, Stream backup, CancellationToken aborted)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(aborted, _shutdown.Token);
        var ct = linked.Token;
        using var scope = await _commandLock.AcquireAsync(ct);
        NodeRoleErrors.RequireNotMember(Status);
        var addresses = NodeSetup.ChooseAddresses(command.ListenAddress, command.AdvertiseAddress, _context);
        var runtime = await NodeSetup.ChooseRuntimeAsync(_context, ct);
        var restore = await ClusterRestore.ReadAsync(command, backup, _context, ct);
        var id = await RunWithRollbackAsync(async undo =>
        {
            _context.Encryption.ApplyKey(() => restore.UnlockKey);
            restore.CreateLog(_paths.Log, addresses.Advertise, _context);
            var first = new FirstManager(restore.Identity, addresses, runtime);
            var state = await StartFirstManagerAsync(
                first, address => restore.FirstTransaction(address, runtime, _context), undo, ct);
            LogRestored(_logger, state.ClusterId, state.NodeId);
            return state.NodeId;
        });
        await _runningNode!.Manager!.WaitUntilReadyAsync(new NodeId(id), ct);
        return restore.Outcome();
    }

    public async Task<ImmutableArray<TaskResourceUsage>> ReadUsageAsync(CancellationToken ct) =>
        _runningNode is { } current ? await current.Agent.ReadUsageAsync(ct) : [];

    public async Task<TrafficTotals?> ReadTrafficAsync(CancellationToken ct) =>
        _runningNode is { } current ? await current.Traffic.ReadTotalsAsync(ct) : null;

    /// <summary>Queries the leader for the local Docker volumes and images that services use.</summary>
    public async Task<EngineUse?> ReadEngineUseAsync(EngineUseRequest request, CancellationToken ct) =>
        _runningNode is { } current
            ? await new EngineUseClient(current.Agent, current.Identity, _context.Time).ReadAsync(request, ct)
            : null;

    public async Task<bool> ReportDeletedVolumesAsync(DeletedVolumesReport report, CancellationToken ct) =>
        _runningNode is { } current
        && await new EngineUseClient(current.Agent, current.Identity, _context.Time).ReportAsync(report, ct);

    public RoutedNetwork? FindNetwork(NetworkId id) => _runningNode?.FindNetwork(id);

    public async Task<HostDiagnostics> CollectDiagnosticsAsync(CancellationToken ct) =>
        await _diagnostics.ReadAsync(_runningNode, ct) with
        {
            Discovery = DiagnoseDiscovery is { } diagnose ? await diagnose(ct) : null, Node = Status,
        };

    /// <summary>Stops this manager, rewrites its Raft log and restarts it.</summary>
    /// <param name="ct">cancels only the check for a quorum</param>
    private async Task<string> ForceNewClusterAsync(InitCommand command, CancellationToken ct)
    {
        NodeRoleErrors.RequireManager(Status);
        var current = _runningNode!;
        var self = new NodeId(current.State.NodeId);
        if (current.Manager is { } manager && await QuorumCheck.HasQuorumWithOthersAsync(ContextOf(manager), self, ct))
            throw ApiException.Conflict("the cluster has a quorum, so its other managers would continue as a second "
                + "cluster: nothing was changed. To keep only this manager, use swarmnet node demote on the others");
        var state = current.State with { Managers = [] }; // the former managers might report this node as removed
        if (ForcedAddress.Of(command, state, _context) is { } chosen)
            (state.ListenAddress, state.AdvertiseAddress) = (chosen.Listen.ToString(), chosen.Advertise.ToString());
        if (command.DataPathAddress.Length > 0)
            state.DataAddress = NodeSetup.ChooseDataAddress(command.DataPathAddress);
        Api.Manager = null;
        _runningNode = null;
        try
        {
            await current.DisposeAsync();
            // Save first: on restart, the manager announces the address from this file, whatever its Raft log says.
            _stateFile.Save(state);
            ForcedCluster.Create(state, _context);
        }
        catch (Exception exception) when (exception is LogException or IOException)
        {
            throw ApiException.Unavailable(exception.Message);
        }
        finally
        {
            await ResumeOrExitAsync(); // resumes the old membership if the log was not changed
        }
        return state.NodeId;
    }

    /// <summary>Exits the daemon if resuming fails; the next daemon start may succeed.</summary>
    private async Task ResumeOrExitAsync()
    {
        try
        {
            await ResumeAsync();
        }
        catch (Exception exception)
        {
            _context.Fatal.TrySetResult(exception);
            throw ApiException.Unavailable(
                $"this manager cannot restart, so its daemon is exiting: {exception.Message}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        Api.Manager = null;
        await _shutdown.CancelAsync();
        // Let a running command finish its rollback undisturbed.
        var hasLock = await _commandLock.WaitAsync(ShutdownWaitForCommand);
        if (_runningNode is { } current)
            await current.DisposeAsync();
        Api.Dispose();
        _registries.Dispose();
        _networks.Dispose();
        if (!hasLock)
            return;
        _commandLock.Dispose();
        _shutdown.Dispose();
    }

    /// <summary>Starts or stops the manager to match the node's desired role, until cancelled.</summary>
    public Task ReconcileRoleAsync(CancellationToken ct) => _roleLoop.RunAsync(TryReconcileRoleAsync, ct);

    /// <summary>No agent runs while locked, so this stops at-most-once tasks when their lease expires.</summary>
    public async Task FenceWhileLockedAsync(CancellationToken ct)
    {
        var fence = new LockedFence(_paths.Agent, HostUptime.Read, _context.Time, _logger);
        while (_lockedState is not null && fence.HasTasks)
        {
            if (fence.IsLeaseExpired && await TryFenceAsync(fence, ct))
                return;
            await Task.Delay(FencePollInterval, _context.Time, ct);
        }
    }

    private async Task<bool> TryFenceAsync(LockedFence fence, CancellationToken ct)
    {
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_lockedState is not { } state)
            return true;
        using var network = RunningNode.NetworkOf(state, _context);
        await using var runtime = RuntimeFactory.Create(state, _context, network);
        return await fence.TryStopAsync(runtime, ct);
    }

    /// <summary>Leaves the cluster whenever the managers remove this node. Runs until cancelled.</summary>
    public async Task LeaveWhenRemovedAsync(CancellationToken ct)
    {
        await foreach (var removed in _removalNotices.Reader.ReadAllAsync(ct))
        {
            LogRemoved(_logger, removed.State.ClusterId);
            while (!await TryLeaveAsync(removed, ct))
                await Task.Delay(RemovalRetryDelay, _context.Time, ct);
        }
    }

    /// <summary>Stops the tasks first, because nothing would stop them after the membership ends.</summary>
    private async Task<bool> TryLeaveAsync(RunningNode removed, CancellationToken ct)
    {
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_runningNode != removed)
            return true;
        if (!await _leaveSteps.TryStopTasksAsync(removed, ct))
            return false;
        try
        {
            await EndMembershipAsync(removed);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogCleanupFailed(_logger, exception.Message);
            return false;
        }
    }

    /// <summary>Restarts the node if it is a clone or has an invalid certificate; else updates its role.</summary>
    /// <returns>false after a failure, which the role loop retries with backoff</returns>
    private async Task<bool> TryReconcileRoleAsync(CancellationToken ct)
    {
        // Probe before taking the lock, so that commands do not wait seconds for the result.
        var clone = _runningNode is { } probed && await _identityWatch.IsCloneAsync(probed, ct) ? probed : null;
        using var scope = await _commandLock.AcquireAsync(ct);
        if (_runningNode is not { } current)
            return true;
        if (current == clone)
            await _leaveSteps.TryStopTasksAsync(clone, ct);
        if (current == clone || _identityWatch.HasInvalidCertificate(current))
            return await TryRestartAsync(current);
        var before = current.Manager;
        var done = await _roleLoop.StepAsync(current, () => SetApiManager(null), ct);
        if (current.Manager != before)
            SetApiManager(current.Manager);
        return done;
    }

    private async Task<bool> TryRestartAsync(RunningNode node)
    {
        (Api.Manager, _runningNode) = (null, null);
        await node.DisposeAsync();
        try
        {
            await ResumeOrExitAsync();
            return true;
        }
        catch (ApiException)
        {
            return false; // the daemon is exiting
        }
    }

    private void SetApiManager(RunningManager? manager) => Api.Manager = manager is null ? null : ContextOf(manager);

    private ManagerContext ContextOf(RunningManager manager) => new(
        manager.Replica.Store, manager.Replica.Proposer, manager.Replica.Group, manager.Output,
        _context.Time, _context.Ids)
    {
        History = manager.Replica.History,
        Archive = manager.Replica.Archive,
        Plugins = _context.Plugins,
        OneOffs = manager.Replica.OneOffs, // the sessions of exec --new
        Stats = manager.Output,
        Streams = manager.Streams,
        Usage = manager.Usage,
        Leader = manager.Leader,
        ProbeDataPaths = new DataPathProbe(_context.Time).RunAsync,
    };

    private void StartRunningNode(StoredNode state, LiveIdentity identity, RunningManager? manager)
    {
        RunningNode? started = null;
        started = RunningNode.Start(
            new RunningNodeContext(state, identity, manager), _context, new NodeEvents(
                () => _removalNotices.Writer.TryWrite(started!), _identities.Save, _roleLoop.Wake));
        _runningNode = started;
        SetApiManager(manager);
        _roleLoop.Wake();
    }

    /// <param name="transaction">builds the next log entry from the advertised address</param>
    private async Task<StoredNode> StartFirstManagerAsync(
        FirstManager first, Func<string, Transaction> transaction, List<IAsyncDisposable> undo, CancellationToken ct)
    {
        _identities.Save(first.Identity);
        var identity = new LiveIdentity(first.Identity);
        var manager = await RunningManager.OpenAsync(_roleLoop.OptionsOf(first.Addresses, []), identity, _context);
        undo.Add(manager);
        var state = NodeSetup.StateOf(first.Identity, first.Addresses, manager.EndPoint, first.Runtime);
        state.DataAddress = first.DataAddress;
        var applied = await manager.Replica.Node.ProposeAsync(transaction(state.AdvertiseAddress), ct);
        Invariant.Require(applied.Accepted, "the first transaction has no conflicts");
        _stateFile.Save(state);
        StartRunningNode(state, identity, manager);
        return state;
    }

    private async Task EndMembershipAsync(RunningNode current)
    {
        EndStoredMembership();
        Api.Manager = null;
        _runningNode = null;
        await _leaveSteps.LeaveNetworksAsync(current.LeaveNetworksAsync);
        await current.DisposeAsync();
        DeleteLocalState();
    }

    private void EndStoredMembership()
    {
        if (_context.Options.JoinTokenFile is null)
            _stateFile.Remove();
        else
            _stateFile.MarkLeft(); // or the daemon would join again with its token file
    }

    /// <summary>Removes networks left over from a membership that did not end cleanly.</summary>
    private async Task LeaveFormerNetworksAsync()
    {
        if (!Directory.Exists(_paths.Networks))
            return;
        using var former = RunningNode.NetworkOf(new StoredNode(), _context);
        await _leaveSteps.LeaveNetworksAsync(former.RemoveAsync);
    }

    private void DeleteLocalState()
    {
        _identities.Delete();
        _paths.DeleteMembership();
        _context.Encryption.Remove();
    }

    private async Task<string> RunWithRollbackAsync(Func<List<IAsyncDisposable>, Task<string>> steps)
    {
        var undo = new List<IAsyncDisposable>();
        try
        {
            // Remove leftovers of an earlier membership, so that its Raft log is not mistaken for the new one.
            DeleteLocalState();
            return await steps(undo);
        }
        catch (Exception exception)
        {
            _stateFile.Remove();
            foreach (var started in undo)
                await started.DisposeAsync();
            DeleteLocalState();
            if (exception is PeerException or IOException or UnauthorizedAccessException or LogException
                or GroupException)
                throw ApiException.Unavailable(exception.Message);
            throw;
        }
    }

    private sealed record FirstManager(
        NodeIdentity Identity, AddressChoice Addresses, string Runtime, string DataAddress = "");

    [LoggerMessage(LogLevel.Information, "created the cluster {Cluster}; this node is {Node}, its first manager")]
    private static partial void LogCreated(ILogger logger, string cluster, string node);

    [LoggerMessage(LogLevel.Information,
        "restored the cluster {Cluster} from a backup; this node is {Node}, its only manager")]
    private static partial void LogRestored(ILogger logger, string cluster, string node);

    [LoggerMessage(LogLevel.Information, "joined the cluster {Cluster} as node {Node}")]
    private static partial void LogJoined(ILogger logger, string cluster, string node);

    [LoggerMessage(LogLevel.Information, "this host is node {Node}, a {Role}")]
    private static partial void LogResumed(ILogger logger, string node, string role);

    [LoggerMessage(LogLevel.Warning,
        "this manager is locked, and stays out of the cluster until it is unlocked: run swarmnet unlock")]
    private static partial void LogLocked(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "cannot remove this node's local cluster data yet: {Reason}")]
    private static partial void LogCleanupFailed(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Information, "left the cluster {Cluster}")]
    private static partial void LogLeft(ILogger logger, string cluster);

    [LoggerMessage(LogLevel.Warning, "this node was removed from the cluster {Cluster}: stopping its tasks")]
    private static partial void LogRemoved(ILogger logger, string cluster);
}
