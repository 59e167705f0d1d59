using Orchestrator.Core.Audit;
using Orchestrator.Core.Images;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Metrics;
using Orchestrator.Manager.Api.Traffic;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Manager.Api;

public sealed class ApiContext : IDisposable
{
    private volatile ManagerContext? _manager;

    /// <summary>Cancelled when the manager is replaced or removed.</summary>
    private volatile CancellationTokenSource _managerLifetime = new();

    public ApiContext(ILocalNode node, RegistryClient registries)
    {
        (Node, Registries) = (node, registries);
        Metrics = new MetricsReport(this);
        Engines = new EngineDirectory(this);
    }

    public ILocalNode Node { get; }

    public RegistryClient Registries { get; }

    public LogLevels LogLevels { get; init; } = new();

    /// <summary>Set by the host when this node becomes an active manager, null again when it stops being one.</summary>
    public ManagerContext? Manager
    {
        get => _manager;
        set
        {
            var (before, lifetime) = (_manager, _managerLifetime);
            _manager = value;
            if (before?.Store == value?.Store)
                return;
            _managerLifetime = new CancellationTokenSource();
            lifetime.CancelSoon(); // the setter must not wait for clients
        }
    }

    /// <summary>Null if this host does not serve the web UI.</summary>
    public WebUiListener? WebUi { get; set; }

    /// <summary>Why the web UI could not listen on its default address; null if it could, or is disabled.</summary>
    public string? WebUiError { get; set; }

    /// <summary>The base URL of this host's deploy webhooks, <c>https://host1:9324</c>; null if disabled.</summary>
    public string? WebhookAddress { get; set; }

    /// <summary>The port of this host's TLS listener for the API; null if it has none.</summary>
    public int? TlsPort { get; set; }

    /// <summary>The daemon's own setting opens the TLS listener, and overrides the cluster's.</summary>
    public bool HasOwnTlsListener { get; set; }

    /// <summary>Why this manager cannot listen on the cluster's TLS port; null if it has not failed to.</summary>
    public string? TlsError { get; set; }

    /// <summary>Whether the API is also served on a loopback port without authentication.</summary>
    public bool HasOpenPort { get; set; }

    public AuditLog? Audit { get; set; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Null outside of the daemon.</summary>
    internal PluginHost? Plugins { get; set; }

    internal EngineDirectory Engines { get; }

    /// <summary>Held while a standalone container is placed.</summary>
    internal SemaphoreSlim PlacementLock { get; } = new(1);

    internal LoginLimiter FailedLogins { get; } = new();

    internal TlsInfoMapper TlsInfo { get; } = new();

    internal MetricsReport Metrics { get; }

    internal TrafficCache Traffic { get; } = new();

    /// <summary>Ends streaming responses, which would otherwise delay shutdown.</summary>
    public void EndStreams() => _managerLifetime.CancelSoon();

    public void Dispose()
    {
        Metrics.Dispose();
        Engines.Dispose();
        PlacementLock.Dispose();
        Traffic.Dispose();
        _managerLifetime.Dispose();
    }

    /// <summary>The manager on behalf of the request's caller; null unless this node is an active manager.</summary>
    /// <exception cref="ApiException">the request's namespace does not exist</exception>
    internal ManagerContext? ManagerFor(HttpContext http)
    {
        if ((DryRunRequests.ManagerOf(http) ?? Manager)?.For(http) is not { } manager)
            return null;
        manager.RequireNamespace();
        if (http.Features.Get<AdoptedView>() is { } view)
            manager = manager with { Time = view.Time, Reports = view.Reports };
        return manager with { Audit = http.Features.Get<AuditTarget>(), TlsPort = TlsPort };
    }

    /// <exception cref="ApiException">this node is not an active manager</exception>
    internal ManagerContext RequireManager(HttpContext http) =>
        ManagerFor(http) ?? throw NodeRoleErrors.NotManager(Node.Status);

    /// <summary>Runs a streaming response, and aborts the connection if this node stops being a manager. After a clean
    /// end, the client would not retry on another manager.</summary>
    /// <exception cref="ApiException">this node is not an active manager</exception>
    internal async Task WhileManagerAsync(HttpContext http, Func<ManagerContext, CancellationToken, Task> respond)
    {
        var lifetime = _managerLifetime; // read first: the token may be older than the manager, but never newer
        var manager = RequireManager(http);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, lifetime.Token);
        try
        {
            await respond(manager, stop.Token);
        }
        catch (OperationCanceledException) when (lifetime.IsCancellationRequested)
        {
            http.Abort();
        }
    }
}
