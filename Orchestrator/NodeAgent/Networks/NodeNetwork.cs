using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Primitives.Firewalls;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>This host's data plane, like kube-proxy plus a CNI plugin. It programs the kernel from the agent's tasks
/// and from a <see cref="NetworkView"/>, its cache of the cluster's network state. The configuration keeps working
/// while the daemon is down. Overlay traffic passes through a router, which is a separate network namespace.</summary>
/// <remarks>Managers send versioned updates, which <see cref="Receive"/> merges into the view. Four loops run:
/// 1. The apply loop programs the kernel. Connections depend on it, so it never waits for the disk or a slow tool.
/// 2. The proxy loop then configures the proxy, and acknowledges the update's version in <see cref="Applied"/>.
/// 3. The maintenance loop does the slow work that starting tasks wait for: it runs the DNS helper process and opens
///    the host's firewall. It also saves the view.
/// 4. The probe loop checks which other nodes are reachable.</remarks>
public sealed partial class NodeNetwork : INodeNetwork, IDisposable
{
    /// <summary>Batches changes, except those that a task is waiting for.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(50);

    /// <summary>Short, because DNS fails without its helper process, and a check costs three file lookups.</summary>
    private static readonly TimeSpan HelperPoll = TimeSpan.FromSeconds(2);

    /// <summary>Without a session for this long, the managers are unreachable. Longer than a leader election.</summary>
    private static readonly TimeSpan ManagerTimeout = TimeSpan.FromSeconds(10);

    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), Jitter: 0);

    private static readonly TimeSpan KeyTimeout = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _keyChecked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeNetworkSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly NetworkTools _tools;
    private readonly Signal _wakeApply;
    private readonly Signal _wakeMaintenance;
    private readonly Signal _skipDebounce;
    private readonly Signal _wakeProxy;
    private readonly ActivationWatch _activationRequests; // services that the proxy wants scaled up from zero
    private readonly ViewFile _viewFile;
    private readonly ClientNamespaces _dnsClients; // the network namespace of each task that uses the DNS helper
    private readonly SemaphoreSlim _applyLock = new(1);
    private readonly SemaphoreSlim _maintenanceLock = new(1);
    private readonly Lock _gate = new(); // guards _waiting, _desired, _status and the versions
    private readonly List<WaitingTask> _waiting = [];

    private DesiredNetworkState _desired = new(NetworkView.Empty, [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);
    private NodeNetworking _status; // reported to the managers as part of the node's description
    private NetworkReconciler? _reconciler;
    private ProxyInput? _proxyInput; // written by the apply loop, read by the proxy loop
    private ulong _appliedVersion;
    private int _fullSyncs;
    private long? _sessionLostAt;
    private volatile bool _removed;

    /// <summary>Why tasks cannot join networks although routing works; empty if they can.</summary>
    private volatile string _joinError = "";

    public NodeNetwork(NodeNetworkSettings settings, TimeProvider time, ILoggerFactory loggers)
    {
        (_settings, _time, _logger) = (settings, time, loggers.For("Networking.NodeNetwork"));
        _tools = new NetworkTools(time);
        (_wakeApply, _wakeMaintenance) = (new Signal(time), new Signal(time));
        (_skipDebounce, _wakeProxy) = (new Signal(time), new Signal(time));
        _activationRequests = new(new ProxyControl(settings.ProxyDirectory, time), time, () => Changed());
        _viewFile = new ViewFile(settings);
        _dnsClients = new ClientNamespaces(settings.DnsTableFile);
        _status = new NodeNetworking
        {
            DataAddress = settings.DataAddress,
            Error = NetworkSupport.CheckPrerequisites(Environment.IsPrivilegedProcess, ProgramFiles.Has),
            Routes = HostRoutes.Read(settings.HostNetns),
            SupportsExtraSubnets = true,
        };
    }

    public NodeNetworking Description => Volatile.Read(ref _status);

    public ulong Applied => Volatile.Read(ref _appliedVersion);

    public Action Changed { get; set; } = static () => { };

    private DesiredNetworkState Desired => Volatile.Read(ref _desired);

    public void Receive(NetworkUpdate update)
    {
        lock (_gate)
        {
            _sessionLostAt = null;
            if (update.Complete) // a full sync
            {
                _fullSyncs++;
                Volatile.Write(ref _appliedVersion, 0);
            }
            if (_desired.View.With(update) is { } view)
                _desired = _desired with { View = view };
            else
                LogMissedUpdate(_logger, update.AppliesTo, _desired.View.Version);
        }
        if (_activationRequests.IsUrgent)
            _skipDebounce.Set();
        _wakeApply.Set();
    }

    /// <summary>Treats replacement tasks as ready once the managers, who would report that, are unreachable.</summary>
    public void OnSessionLost()
    {
        lock (_gate)
        {
            _sessionLostAt ??= _time.GetTimestamp();
            if (_time.GetElapsedTime(_sessionLostAt.Value) < ManagerTimeout
                || _desired.View.WithReplacementsReady() is not { } view)
                return;
            _desired = _desired with { View = view };
        }
        _wakeApply.Set();
    }

    public ImmutableArray<ServiceId> TakeActivationRequests() => _activationRequests.Take();

    public Task LeaveLoadBalancersAsync(CancellationToken ct) =>
        _reconciler?.Proxy.LeaveLoadBalancersAsync(ct) ?? Task.CompletedTask;

    public RequiredPorts ReadRequiredPorts()
    {
        var view = Desired.View;
        var peers = view.Nodes.Values.Where(node => node.Number != view.Self && IPAddress.IsValid(node.Address));
        var encrypts = view.Nodes.GetValueOrDefault(view.Self)?.PublicKey.Length > 0;
        return new RequiredPorts(AddressesOf(_ => true), view.DataPort)
        {
            UnencryptedPeers = AddressesOf(node => encrypts && node.PublicKey.Length == 0),
        };

        IPAddress[] AddressesOf(Func<RoutedNode, bool> matches) =>
            [.. peers.Where(matches).Select(node => IPAddress.Parse(node.Address))];
    }

    public RoutedNetwork? Find(NetworkId id) => Desired.View.Networks.GetValueOrDefault(id.Value);

    public void Publish(ImmutableArray<PublishedTask> tasks)
    {
        lock (_gate)
            _desired = _desired with { Published = tasks };
        _wakeApply.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task[] loops =
        [
            ApplyLoopAsync(stop.Token), ProxyLoopAsync(stop.Token), MaintenanceLoopAsync(stop.Token),
            ProbeLoopAsync(stop.Token),
        ];
        await Task.WhenAny(loops);
        await stop.CancelAsync();
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll([.. loops, _activationRequests.WaitForEndAsync()]);
    }

    /// <summary>Waits until <see cref="RunAsync"/> has put the stored WireGuard key into <see cref="Description"/>. A
    /// session opened earlier would report no key, and traffic would be unencrypted until the next report.</summary>
    public async Task WaitForKeyAsync(CancellationToken ct)
    {
        if (new Tunnel(_tools, _settings).HasKey)
            await _keyChecked.Task.WaitAsync(KeyTimeout, _time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ct.ThrowIfCancellationRequested();
    }

    public async Task<PreparedNetworks> PrepareAsync(TaskNetworks task, CancellationToken ct)
    {
        if (task.Networks.All(network => network.Network.EngineDriver.Length > 0)) // Docker manages all of them
            return new PreparedNetworks([.. task.Networks.Select(_ => "")], "");
        if (Description.Error is { Length: > 0 } hostError)
            throw new NetworkException(hostError);
        var waiting = new WaitingTask(task.Task);
        lock (_gate)
        {
            _desired = _desired with { PreparedTasks = _desired.PreparedTasks.SetItem(task.Task, task) };
            _waiting.Add(waiting);
        }
        _skipDebounce.Set();
        _wakeApply.Set();
        try
        {
            var mtu = await waiting.Done.Task.WaitAsync(ct);
            _reconciler?.Policies.RequireLimits(task.Task); // throws if the task's bandwidth limit is not in force
            return new PreparedNetworks(TaskAttachments.Of(task, mtu, _settings.HasIpv6), WriteResolvConf(task));
        }
        finally
        {
            lock (_gate)
                _waiting.Remove(waiting);
        }
    }

    public async Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct)
    {
        var connector = _reconciler?.Connector ?? await FindConnectorAsync(ct); // attaches containers to the router
        ImmutableArray<Attachment> joins =
        [
            .. attachments.Where(text => text.Length > 0).Select(text => Attachment.Parse(text)
                ?? throw new NetworkException($"'{text}' is not a valid network attachment")),
        ];
        await connector.JoinAsync(task, pid, joins, ct);
        if (Desired.View.Tasks.GetValueOrDefault(task.Value) is not { Nameservers.IsEmpty: true }
            && joins.FirstOrDefault(join => join.HasDefaultRoute) is { } main)
            WrapDiskErrors(() => _dnsClients.Add(task.Value, main.Address, pid));
    }

    public void MarkEnded(TaskId task)
    {
        lock (_gate)
        {
            if (!_desired.PreparedTasks.TryGetValue(task, out var prepared))
                return;
            var tasks = _desired.PreparedTasks.SetItem(task, prepared with { HasEnded = true });
            _desired = _desired with { PreparedTasks = tasks };
        }
        _wakeApply.Set();
    }

    public async Task ReleaseAsync(TaskId task, CancellationToken ct)
    {
        lock (_gate)
            _desired = _desired with { PreparedTasks = _desired.PreparedTasks.Remove(task) };
        _wakeApply.Set();
        WrapDiskErrors(() =>
        {
            var resolver = ResolvConfPath(task);
            foreach (var file in new[] { resolver, RuntimeTask.HostsFileBeside(resolver) }.Where(File.Exists))
                File.Delete(file);
            _dnsClients.Remove(task.Value);
        });
        if (_reconciler is { } reconciler)
            await reconciler.Connector.LeaveAsync(task, ct);
    }

    public Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) => _reconciler is { } reconciler
        ? reconciler.Connector.EndpointsAsync(ct)
        : throw new NetworkException("the networks of this host are not ready yet");

    public async Task RemoveAsync(CancellationToken ct)
    {
        using var applyPermit = await _applyLock.AcquireAsync(ct);
        _removed = true;
        using var maintenancePermit = await _maintenanceLock.AcquireAsync(ct);
        if (!Environment.IsPrivilegedProcess || !ProgramFiles.Missing(ProgramFiles.Has).IsEmpty)
            return;
        _reconciler ??= await NetworkReconciler.CreateAsync(_tools, _settings, _logger, ct);
        await _reconciler.RemoveAsync(ct);
        WrapDiskErrors(_dnsClients.Clear);
    }

    /// <summary>Diagnoses the tasks' connectivity. Read-only.</summary>
    /// <returns>null where no networks are used</returns>
    /// <exception cref="NetworkException">the checks cannot run on this host</exception>
    public async Task<NetworkDiagnostics?> DiagnoseAsync(CancellationToken ct)
    {
        if (Desired is not { NeedsRouter: true, View: var view })
            return null;
        if (Description.Error.Length > 0 || _reconciler is not { } reconciler)
            return new NetworkDiagnostics { Error = Description.Error };
        bool hasRules;
        using (await _applyLock.AcquireAsync(ct))
            hasRules = await reconciler.HasRulesAsync(ct);
        return new NetworkDiagnostics
        {
            LacksRules = !hasRules,
            BandwidthError = reconciler.Policies.BandwidthError,
            DataPort = view.DataPort,
            DeviceMtu = reconciler.DeviceMtu,
            TaskMtu = reconciler.Mtu,
            PeerPaths = await new ConnectivityCheck(_tools, _settings, reconciler.Netns, _time)
                .RunAsync(view, reconciler.Mtu, ct),
        };
    }

    public void Dispose()
    {
        _reconciler?.Dispose();
        _applyLock.Dispose();
        _maintenanceLock.Dispose();
    }

    /// <summary>Uses the router of an earlier daemon: a task may resume before any manager is reached.</summary>
    private async Task<Connector> FindConnectorAsync(CancellationToken ct)
    {
        var router = await RouterNamespace.FindAsync(_tools, _settings.HostNetns, ct);
        return File.Exists(router.Path)
            ? new Connector(_tools, router.Path, Environment.ProcessId)
            : throw new NetworkException("the networks of this host are not ready yet");
    }

    private async Task ApplyLoopAsync(CancellationToken ct)
    {
        var (failures, isInitialized, hostError, checkedAt) = (0, false, "", _time.GetTimestamp());
        while (true)
        {
            try
            {
                if (!isInitialized)
                {
                    hostError = await TryInitializeAsync(ct);
                    isInitialized = hostError.Length == 0;
                }
                _keyChecked.TrySetResult();
                var fullCheck = _time.GetElapsedTime(checkedAt) >= _settings.CheckInterval;
                if (fullCheck)
                    checkedAt = _time.GetTimestamp();
                if (fullCheck && hostError.Length == 0)
                    await UseSavedViewAsync(repairs: true, ct);
                await ApplyDesiredAsync(hostError, fullCheck, ct);
                failures = 0;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                failures++;
                FailWaiting(e);
            }
            // TCP resets of connections to removed tasks are sent over several passes.
            var pause = _reconciler is { HasPendingResets: true } ? ResetSchedule.Interval : _settings.CheckInterval;
            await _wakeApply.WaitAsync(failures == 0 ? pause : Retry.Delay(failures, 0), ct);
            await _skipDebounce.WaitAsync(Debounce, ct);
        }
    }

    private async Task ProxyLoopAsync(CancellationToken ct)
    {
        while (true)
        {
            var polls = _reconciler is { Proxy.IsActive: true };
            await (polls ? _wakeProxy.WaitAsync(HelperPoll, ct) : _wakeProxy.WaitAsync(ct));
            if (Volatile.Read(ref _proxyInput) is { } input && _reconciler is { } reconciler)
                await UpdateProxyAsync(reconciler, input, ct);
        }
    }

    private async Task UpdateProxyAsync(NetworkReconciler reconciler, ProxyInput input, CancellationToken ct)
    {
        var proxy = reconciler.Proxy;
        var meshBefore = proxy.Mesh;
        lock (_gate)
            proxy.IsConnected = _sessionLostAt is null && input.Desired.View.Version > 0;
        await proxy.ApplyAsync(input.Desired, ct);
        await _activationRequests.ConnectAsync(proxy.QueueingProxies, ct);
        if (!ReferenceEquals(meshBefore, proxy.Mesh)) // the apply loop redirects service mesh traffic to the proxy
        {
            _skipDebounce.Set();
            _wakeApply.Set();
        }
        var hasNewAck = input.VersionToAcknowledge is { } version && Acknowledge(version);
        var (error, failing) = (proxy.Error, proxy.FailingRoutes);
        UpdateStatus(before => before.ProxyError == error && before.FailingRoutes.SequenceEqual(failing)
            ? before
            : before with { ProxyError = error, FailingRoutes = failing }, hasNewAck);
    }

    private async Task MaintenanceLoopAsync(CancellationToken ct)
    {
        var (failures, checkedAt) = (0, _time.GetTimestamp());
        using var routingChanges = NetlinkMonitor.ForRouting(_settings.HostNetns);
        ReportHostRoutes();
        while (true)
        {
            await _wakeMaintenance.WaitAsync(failures == 0 ? HelperPoll : Retry.Delay(failures, 0), ct);
            var fullCheck = failures > 0 || _time.GetElapsedTime(checkedAt) >= _settings.CheckInterval;
            if (fullCheck)
                checkedAt = _time.GetTimestamp();
            try
            {
                if (routingChanges.Drain() != 0 || fullCheck)
                    ReportHostRoutes();
                await MaintainAsync(fullCheck, ct);
                failures = 0;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                failures++;
                _joinError = e.Message;
                FailWaiting(e);
            }
        }
    }

    private async Task ProbeLoopAsync(CancellationToken ct)
    {
        var monitor = new PeerMonitor();
        while (true)
        {
            await Task.Delay(monitor.NextDelay, _time, ct);
            var desired = Desired;
            ImmutableArray<int> unreachable = [];
            try
            {
                if (!_removed && desired.NeedsRouter && _reconciler is { } reconciler)
                    unreachable = await monitor.ProbeAsync(reconciler.Netns, desired.View, _time, ct);
            }
            catch (NetworkException)
            {
                // The other loops report and repair a broken router.
            }
            UpdateStatus(before => before.UnreachablePeers.SequenceEqual(unreachable)
                ? before
                : before with { UnreachablePeers = unreachable });
        }
    }

    private void ReportHostRoutes()
    {
        var routes = HostRoutes.Read(_settings.HostNetns);
        UpdateStatus(before => before.Routes.SequenceEqual(routes) ? before : before with { Routes = routes });
    }

    private async Task MaintainAsync(bool fullCheck, CancellationToken ct)
    {
        using var permit = await _maintenanceLock.AcquireAsync(ct);
        if (_removed || _reconciler is not { } reconciler)
            return;
        var hadPendingWork = !reconciler.IsMaintained || _joinError.Length > 0;
        if (await reconciler.MaintainAsync(fullCheck, ct) is not { } view)
            return;
        _joinError = "";
        if (hadPendingWork)
            _wakeApply.Set(); // tasks may be waiting for the maintenance
        if (hadPendingWork || fullCheck || _viewFile.IsUrgent(view))
            Save(view);
    }

    /// <summary>A failed save, as on a full disk, only affects the view that is used after a reboot.</summary>
    private void Save(NetworkView view)
    {
        try
        {
            _viewFile.Save(view);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogNotSaved(_logger, e.Message);
        }
    }

    /// <summary>Applies the saved view, because a reboot deletes the router and managers may be unreachable.</summary>
    /// <returns>why this host cannot run networks; empty on success</returns>
    private async Task<string> TryInitializeAsync(CancellationToken ct)
    {
        if (await NetworkSupport.CheckAsync(_tools, ct) is { Length: > 0 } hostError)
            return hostError;
        if (await new Tunnel(_tools, _settings).PublicKeyAsync(ct) is { Length: > 0 } key)
            UpdateStatus(before => before with { PublicKey = key });
        await UseSavedViewAsync(repairs: false, ct);
        return "";
    }

    /// <param name="repairs">also use the saved view if the existing router or the host's rules are broken</param>
    private async Task UseSavedViewAsync(bool repairs, CancellationToken ct)
    {
        if (Desired.View.Self != 0 || _viewFile.Load() is not { } view) // Self, the node's number, is 0 without a view
            return;
        var netns = await RouterNamespace.FindAsync(_tools, _settings.HostNetns, ct);
        if (File.Exists(netns.Path) && (!repairs || await IsIntactAsync(netns, ct)))
            return; // an existing router is more current than the file
        lock (_gate)
            if (_desired.View.Self == 0)
                _desired = _desired with { View = view with { Version = 0 } };
    }

    private async Task<bool> IsIntactAsync(RouterNamespace netns, CancellationToken ct) =>
        new Router(_tools, _settings, netns).IsIntact()
        && (await _tools.RunAsync(_settings.HostNetns, ["nft", "list", "tables"], "", ct))
            .Split('\n').Contains($"table {HostRules.Table}");

    private async Task ApplyDesiredAsync(string hostError, bool fullCheck, CancellationToken ct)
    {
        using var permit = await _applyLock.AcquireAsync(ct);
        DesiredNetworkState desired;
        ImmutableArray<WaitingTask> waiting;
        ViewVersion version;
        lock (_gate)
            (desired, waiting, version) = (_desired, [.. _waiting], new ViewVersion(_desired.View.Version, _fullSyncs));
        // Until the managers send a view, the kernel's existing configuration is kept.
        if (_removed || desired.View.Self == 0)
            return;
        // An earlier daemon may have left a router, whose addresses may have to change.
        var programsKernel = hostError.Length == 0
            && (desired.NeedsRouter || _reconciler is not null || HasFilesOfEarlierDaemon());
        if (programsKernel)
            await ProgramKernelAsync(desired, fullCheck, ct);
        // With nothing to program, skip the proxy loop and acknowledge at once, so that the leader does not wait.
        var hasNewAck = !programsKernel && Acknowledge(version);
        CompleteWaiting(hostError, desired, waiting);
        ReportError(hostError.Length > 0 ? hostError : _joinError, hasNewAck);
        if (programsKernel)
            PassToProxy(new ProxyInput(desired, version));
    }

    private async Task ProgramKernelAsync(DesiredNetworkState desired, bool fullCheck, CancellationToken ct)
    {
        _reconciler ??= await NetworkReconciler.CreateAsync(_tools, _settings, _logger, ct);
        // Not cancellable: a half-applied state would stay until the next daemon reaches the managers.
        await _reconciler.ApplyAsync(desired, fullCheck, OnRoutesApplied, CancellationToken.None);
        if (!_reconciler.IsMaintained) // the maintenance loop has work to do before tasks can join
            _wakeMaintenance.Set();

        // The proxy may use the new routes early, but the version must not be acknowledged until all else is applied.
        void OnRoutesApplied() => PassToProxy(new ProxyInput(desired, _proxyInput?.VersionToAcknowledge));
    }

    private bool HasFilesOfEarlierDaemon() =>
        File.Exists(_settings.DnsTableFile) || Directory.Exists(_settings.ProxyDirectory);

    private void PassToProxy(ProxyInput input)
    {
        Volatile.Write(ref _proxyInput, input);
        _wakeProxy.Set();
    }

    private bool Acknowledge(ViewVersion version)
    {
        lock (_gate)
        {
            var isNewAck = version.FullSyncs == _fullSyncs && Applied < version.Value;
            if (isNewAck)
                Volatile.Write(ref _appliedVersion, version.Value);
            return isNewAck;
        }
    }

    private void CompleteWaiting(string hostError, DesiredNetworkState desired, ImmutableArray<WaitingTask> waiting)
    {
        foreach (var task in waiting)
            if (hostError.Length > 0)
                task.Done.TrySetException(new NetworkException(hostError));
            else if (_reconciler is { IsMaintained: true } reconciler
                && ProxyConfigs.IsMeshReady(desired, reconciler.Mesh, task.Task))
                task.Done.TrySetResult(reconciler.Mtu);
    }

    private void FailWaiting(Exception error)
    {
        LogFailed(_logger, error.Message, error is NetworkException ? null : error);
        ImmutableArray<WaitingTask> waiting;
        lock (_gate)
            waiting = [.. _waiting];
        foreach (var task in waiting) // the tasks may retry
            task.Done.TrySetException(error as NetworkException ?? new NetworkException(error.Message, error));
        ReportError(error.Message);
    }

    private void ReportError(string error, bool hasNewAck = false)
    {
        var conflicts = _reconciler?.PortConflicts ?? [];
        UpdateStatus(before => before.Error == error && before.PortConflicts.SequenceEqual(conflicts)
            ? before
            : before with { Error = error, PortConflicts = conflicts }, hasNewAck);
    }

    /// <summary>Raises <see cref="Changed"/> once if there is a new status or acknowledgement to report.</summary>
    private void UpdateStatus(Func<NodeNetworking, NodeNetworking> change, bool hasNewAck = false)
    {
        lock (_gate)
        {
            var after = change(_status);
            if (ReferenceEquals(after, _status) && !hasNewAck)
                return;
            Volatile.Write(ref _status, after);
        }
        Changed();
    }

    private string WriteResolvConf(TaskNetworks task)
    {
        var text = task.IsStandalone ? "" : TaskAttachments.ResolverText(task, HostDns.Load(_settings));
        if (text.Length == 0)
            return "";
        var path = ResolvConfPath(task.Task);
        WrapDiskErrors(() =>
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, text);

            // Every user of the container reads it.
            File.SetUnixFileMode(
                path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        });
        return path;
    }

    private static void WrapDiskErrors(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NetworkException(e.Message, e);
        }
    }

    private string ResolvConfPath(TaskId task) => Path.Combine(_settings.Directory, "resolv", task.Value);

    /// <summary>A desired state whose routes are applied, and the last version that was applied in full.</summary>
    private sealed record ProxyInput(DesiredNetworkState Desired, ViewVersion? VersionToAcknowledge);

    /// <summary>Each full sync restarts the versions, so a version is valid only with the count of syncs.</summary>
    private readonly record struct ViewVersion(ulong Value, int FullSyncs);

    /// <summary>A task that is waiting for its networks. Its result is their MTU.</summary>
    private sealed record WaitingTask(TaskId Task)
    {
        internal TaskCompletionSource<int> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    [LoggerMessage(LogLevel.Warning, "Cannot set up networks: {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason, Exception? error);

    [LoggerMessage(LogLevel.Warning,
        "Cannot save the network state, so after a reboot this host's networks will wait for a manager: {Reason}")]
    private static partial void LogNotSaved(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Warning,
        "Received a network update for version {AppliesTo}, but this node has version {Number}")]
    private static partial void LogMissedUpdate(ILogger logger, ulong appliesTo, ulong number);
}
