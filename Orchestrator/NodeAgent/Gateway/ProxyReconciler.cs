using Microsoft.Extensions.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Runs and configures the node's proxy process, which serves domains (ingress) and the service mesh. A proxy
/// outlives the daemon, and a replaced one drains its connections, so several may run at once.</summary>
/// <param name="router">the path of the network namespace in which the node routes overlay traffic</param>
internal sealed partial class ProxyReconciler(
    NetworkTools tools, NodeNetworkSettings settings, string router, TimeProvider time, ILogger logger)
    : IDisposable
{
    private const int MaxErrorLength = 1000;
    private const int MaxFailingRoutes = 50;

    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MaxLoadBalancerWait = TimeSpan.FromSeconds(45);

    private readonly string _directory = settings.ProxyDirectory;
    private readonly string _configFile = Path.Combine(settings.ProxyDirectory, ProxyFiles.Config);
    private readonly ProxyLauncher _launcher = new(settings.ProxyDirectory, time);
    private readonly ProxyControl _control = new(settings.ProxyDirectory, time);
    private readonly SemaphoreSlim _applyLock = new(1);

    private readonly SocketMatchProbe _socketMatch =
        new(ct => ProxyRules.ProbeSocketMatchAsync(tools, settings.HasIpv6, ct), time, logger);

    private DesiredNetworkState? _desired;
    private ProxyConfig _config = new();
    private byte[] _serialized = [];

    /// <summary>The configuration in the file and in all proxies; empty if that is unknown.</summary>
    private byte[] _applied = [];

    /// <summary>The current <see cref="ApplyAsync"/> has reached all proxies, even if it cannot write the file.
    /// </summary>
    private bool _isDelivered;
    private bool _isRemoved;
    private int _pid;
    private volatile MeshRedirect _mesh = MeshRedirect.None;
    private volatile string _error = "";
    private volatile bool _isShuttingDown;
    private volatile bool _isClosed;

    /// <summary>The mesh traffic to redirect to the proxy. A new task waits until it and its targets are listed here,
    /// or the proxy has failed. Callers detect a change by reference, so an equal instance is not replaced.</summary>
    internal MeshRedirect Mesh => _mesh;

    /// <inheritdoc cref="NodeNetworking.ProxyError"/>
    internal string Error => _error;

    /// <summary>A proxy should run or is still draining, so <see cref="ApplyAsync"/> must be called again.</summary>
    internal bool IsActive => _error.Length > 0 || Directory.Exists(_directory);

    /// <summary>The proxies' process ids; empty unless a service queues requests, as for scale from zero.</summary>
    internal ImmutableArray<int> QueueingProxies { get; private set; } = [];

    /// <inheritdoc cref="NodeNetworking.FailingRoutes"/>
    internal ImmutableArray<string> FailingRoutes { get; private set; } = [];

    /// <inheritdoc cref="NodeNetworking.ErringServices"/>
    internal ImmutableArray<ServiceId> ErringServices { get; private set; } = [];

    /// <summary>Whether the node is connected to the leader. <see cref="ApplyAsync"/> tells the proxies.</summary>
    internal bool IsConnected { get; set; }

    private NodeContact ManagerConnectionState => (_isShuttingDown, IsConnected) switch
    {
        (true, _) => NodeContact.ShuttingDown,
        (false, true) => NodeContact.Connected,
        (false, false) => NodeContact.NoManager,
    };

    /// <summary>Fails external load balancers' health checks from now on, and waits until they have noticed.</summary>
    internal async Task LeaveLoadBalancersAsync(CancellationToken ct)
    {
        _isShuttingDown = true;
        for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < MaxLoadBalancerWait;)
        {
            if (!Directory.Exists(_directory)
                || !(await SendAsync(new ProxyRequest(), ct)).Any(report => report.AwaitsLoadBalancer))
                return;
            await Task.Delay(RetryPause, time, ct);
        }
    }

    /// <summary>Makes the proxies refuse new connections until <see cref="Reopen"/>, and waits for the open ones.
    /// </summary>
    /// <returns>the number of connections that are still open after the timeout</returns>
    internal async Task<int> CloseAsync(TimeSpan timeout, CancellationToken ct)
    {
        using (await _applyLock.AcquireAsync(ct))
        {
            _isClosed = true;
            await _launcher.StopAsync(kills: false, ct);
        }
        var (start, wasIdle) = (time.GetTimestamp(), false);
        while (true)
        {
            var reports = await SendAsync(new ProxyRequest(), ct);
            // A proxy reports that it drains just before it stops accepting, so one idle report proves nothing.
            var isIdle = reports.All(report => report is { IsDraining: true, Connections: 0 });
            if (reports.IsEmpty || (isIdle && wasIdle) || time.GetElapsedTime(start) >= timeout)
                return reports.Sum(report => report.Connections);
            wasIdle = isIdle;
            await Task.Delay(RetryPause, time, ct);
        }
    }

    /// <summary>The node stays in its cluster: the next <see cref="ApplyAsync"/> starts a proxy.</summary>
    internal void Reopen() => (_isClosed, _isShuttingDown) = (false, false);

    /// <summary>Keeps the mesh's nftables rules for the proxies that outlived the previous daemon.</summary>
    internal async Task AdoptAsync(CancellationToken ct)
    {
        try
        {
            _config = RecordSerializer.Deserialize<ProxyConfig>(await File.ReadAllBytesAsync(_configFile, ct));

            // The proxies may never have received this configuration. Clear its callers, the mesh's client tasks, so
            // that new tasks wait until the next configuration is applied.
            if (_launcher.IsWanted) // the previous daemon meant a proxy to run
                await UpdateMeshAsync(_config with { Callers = [] }, ct);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // The first configuration installs the rules again.
        }
    }

    /// <summary>Configures every proxy, or kills it. Failures go to <see cref="Error"/>.</summary>
    /// <param name="desired">the desired state, whose routes are already in the kernel</param>
    /// <returns>false if a proxy may still have an earlier configuration</returns>
    internal async Task<bool> ApplyAsync(DesiredNetworkState desired, CancellationToken ct)
    {
        using var permit = await _applyLock.AcquireAsync(ct);
        _isDelivered = false;
        try
        {
            if (!_isRemoved)
                SetError(await ReconcileAsync(desired, ct));
            var queuesRequests = _config.Services.Any(service => service.Http.Hold is not null);
            QueueingProxies = queuesRequests ? ProxyProcesses.In(_directory) : [];
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            SetError($"cannot configure the proxy: {e.Message}");
            if (!_mesh.HasFailed)
                _mesh = _mesh with { HasFailed = true };
        }
        return _isDelivered || !Directory.Exists(_directory);
    }

    /// <summary>The node leaves its cluster: kills all proxies and removes their files.</summary>
    internal async Task RemoveAsync(CancellationToken ct)
    {
        using var permit = await _applyLock.AcquireAsync(ct);
        _isRemoved = true;
        await _launcher.StopAsync(kills: true, ct);
    }

    public void Dispose() => _applyLock.Dispose();

    private async Task<string> ReconcileAsync(DesiredNetworkState desired, CancellationToken ct)
    {
        if (!ReferenceEquals(desired, _desired))
        {
            _config = ProxyConfigs.Of(desired, _config);
            (_desired, _serialized) = (desired, RecordSerializer.Serialize(_config));
        }
        if (ProxyConfigs.NeedsProxy(_config) && !_isClosed)
            return await EnsureRunningAsync(ct);
        (_mesh, _pid, FailingRoutes, ErringServices) = (MeshRedirect.None, 0, [], []);
        await _launcher.StopAsync(kills: false, ct);
        if (Directory.Exists(_directory))
            await ConfigureAsync(ct); // a proxy still drains
        else
            (_desired, _config) = (null, new ProxyConfig()); // no connection is left, so forget the old mesh ports
        return "";
    }

    /// <returns>the error; empty if there is none</returns>
    private async Task<string> EnsureRunningAsync(CancellationToken ct)
    {
        Directory.CreateDirectory(settings.MemoryDirectory);
        Directory.CreateDirectory(_directory, DurableFile.OwnerOnlyDirectory);
        Directory.CreateDirectory(settings.Directory);
        var reports = (await ConfigureAsync(ct)).RemoveAll(report => report.IsDraining);
        var failing = reports.SelectMany(report => report.FailingRoutes).Distinct();
        FailingRoutes = [.. failing.Order(StringComparer.Ordinal).Take(MaxFailingRoutes)];
        var erring = reports.SelectMany(report => report.ErringServices).Distinct();
        ErringServices = [.. erring.OrderBy(id => id.Value, StringComparer.Ordinal).Take(MaxFailingRoutes)];
        var record = await _launcher.EnsureAsync(ProxyLaunch.Of(settings, router), ct);
        if (record.Pid != _pid && record.HasProcess)
            LogRunning(record.Pid);
        _pid = record.Pid;
        if (record.HasProcess)
            await UpdateMeshAsync(_config, ct);
        else if (!_mesh.HasFailed || !_mesh.Targets.IsEmpty)
            _mesh = MeshRedirect.None with { HasFailed = true };
        return record.Error.Length > 0 ? record.Error : string.Join("; ", reports.SelectMany(one => one.Problems));
    }

    /// <summary>Without a new configuration, it only checks that the proxies respond.</summary>
    private async Task<ImmutableArray<ProxyReport>> ConfigureAsync(CancellationToken ct)
    {
        if (_applied.AsSpan().SequenceEqual(_serialized) && File.Exists(_configFile))
        {
            _isDelivered = true;
            return await SendAsync(new ProxyRequest(), ct);
        }
        _applied = [];
        ImmutableArray<ProxyReport> reports;
        try
        {
            // Written first: a starting proxy reads the file after it has opened its socket, so it misses nothing.
            DurableFile.Replace(_configFile, _serialized);
        }
        finally // the running proxies get the configuration even if the file cannot be written
        {
            reports = await SendAsync(new ProxyRequest { Config = _config }, ct);
            _isDelivered = true;
        }
        _applied = _serialized;
        return reports;
    }

    private async Task<ImmutableArray<ProxyReport>> SendAsync(ProxyRequest request, CancellationToken ct) =>
    [
        .. (await Task.WhenAll(ProxyProcesses.In(_directory).Select(pid => SendOrKillAsync(pid, request, ct))))
            .OfType<ProxyReport>(),
    ];

    /// <summary>Tries twice, because the first timeout may come from a pause of this daemon or of the host.</summary>
    private async Task<ProxyReport?> SendOrKillAsync(int pid, ProxyRequest request, CancellationToken ct)
    {
        var reason = "its control socket is closed";
        for (var attempt = 0; attempt < 2; attempt++)
        {
            try
            {
                if (await _control.SendAsync(pid, request with { Contact = ManagerConnectionState }, ct) is { } report)
                    return report;
            }
            catch (Exception e) when (e is NetworkException or InvalidDataException)
            {
                reason = e.Message;
            }
            await Task.Delay(RetryPause, time, ct);
            if (!ProxyProcesses.IsRunning(pid, _directory))
                return null;
        }
        LogKilled(pid, reason);
        DetachedProgram.Kill(pid);
        for (var start = time.GetTimestamp();
            ProxyProcesses.IsRunning(pid, _directory) && time.GetElapsedTime(start) < ExitTimeout;)
            await Task.Delay(RetryPause, time, ct);
        return null;
    }

    /// <summary>With nftables' socket match, the rules bypass the proxy while it is not listening.</summary>
    private async Task UpdateMeshAsync(ProxyConfig config, CancellationToken ct)
    {
        var mesh = ProxyConfigs.RedirectOf(config);
        mesh = mesh with { HasSocketMatch = !mesh.Targets.IsEmpty && await _socketMatch.IsSupportedAsync(ct) };
        if (_mesh.HasFailed || mesh.HasSocketMatch != _mesh.HasSocketMatch || !mesh.Targets.SetEquals(_mesh.Targets)
            || !mesh.Callers.SetEquals(_mesh.Callers))
            _mesh = mesh;
    }

    private void SetError(string error)
    {
        error = error.Length > MaxErrorLength ? error[..MaxErrorLength] + " …" : error;
        if (error.Length > 0 && error != _error)
            LogFailing(error);
        _error = error;
    }

    [LoggerMessage(LogLevel.Information, "The proxy runs as process {Pid}")]
    private partial void LogRunning(int pid);

    [LoggerMessage(LogLevel.Warning, "Killing the unresponsive proxy {Pid}: {Reason}")]
    private partial void LogKilled(int pid, string reason);

    [LoggerMessage(LogLevel.Warning, "Domains or the mesh may not work on this node: {Reason}")]
    private partial void LogFailing(string reason);
}
