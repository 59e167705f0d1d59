using System.Collections.Concurrent;
using Orchestrator.Control;
using Orchestrator.Control.Usage.History;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Api.Usage;
using Orchestrator.Manager.Api.Volumes.Paths;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Manager.Api;

/// <summary>The components that only an active manager has, and the caller whose request they serve.</summary>
public sealed record ManagerContext(
    StateStore Store, IProposer Proposer, IManagerGroup Group, ITaskLogs Logs, TimeProvider Time, IdSource Ids)
{
    public required ITaskStats Stats { get; init; }

    public required INodeStreams Streams { get; init; }

    public IPlugins Plugins { get; init; } = NoPlugins.Instance;

    public OneOffSessions OneOffs { get; init; } = new(); // sessions of "exec --new", each with a temporary job

    /// <summary>Resource usage; null where none is collected.</summary>
    public IUsageSource? Usage { get; init; }

    /// <summary>This manager's time series of resource usage; null where none are kept.</summary>
    public IUsageTimelines? History { get; init; }

    /// <summary>This manager's copy of the log archive; null where none is kept.</summary>
    internal ArchiveStore? Archive { get; init; }

    internal RecalledTasks RecalledTasks { get; } = new();

    /// <summary>Null where no node has a session.</summary>
    public ILeaderViewSource? Leader { get; init; }

    public HostResolver Resolver { get; init; } = HostLookup.WithSystemAsync;

    /// <inheritdoc cref="DispatchingContext.ProbeDataPaths"/>
    public Func<ImmutableArray<int>, CancellationToken, Task<IReadOnlySet<int>?>> ProbeDataPaths { get; init; } =
        static (_, _) => Task.FromResult<IReadOnlySet<int>?>(null);

    /// <summary>A lock per namespace with a quota. Without it, concurrent writes would conflict.</summary>
    internal ConcurrentDictionary<string, SemaphoreSlim> QuotaWrites { get; init; } = new(StringComparer.Ordinal);

    // The members above are shared by all requests. Those below depend on the request.

    /// <summary>The state as the caller's namespace sees it; the whole state for cluster-level work.</summary>
    public StateSnapshot State => IsScoped ? Store.Current.In(Namespace) : Store.Current;

    internal string Namespace => Namespaces.ToStored(Caller.Namespace);

    /// <summary>Limits the state to one namespace. False for the daemon's loops and cluster-wide routes.</summary>
    internal bool IsScoped { get; private init; }

    /// <summary>The store is a private copy, and nothing outside of it may change.</summary>
    internal bool IsDryRun { get; init; }

    /// <summary>The dry run is that of a single request, and no deployment adds the runs of one-shots to it.</summary>
    internal bool IsWholeRequest { get; init; }

    /// <summary>The dry run stages a real deployment. Its writes are later committed as one transaction.</summary>
    internal bool IsSubmission { get; init; }

    /// <summary>The writes return to earlier specs.</summary>
    internal bool IsRollback { get; init; }

    /// <summary>The images that a dry run takes from another stack, whose namespace may own them.</summary>
    internal HashSet<string>? PromotedImages { get; init; }

    /// <summary>The images that a dry run's client has built, and may not have pushed yet.</summary>
    internal HashSet<string>? BuiltImages { get; init; }

    /// <summary>Single writes may leave a route unprotected: see <see cref="BypassAdmission"/>.</summary>
    internal bool SkipsRouteCheck { get; init; }

    internal Caller Caller { get; init; } = Caller.Local;

    internal string UserAgent { get; private init; } = UserAgents.Swarmnet;

    /// <summary>Receives the name of the changed object; null outside of audited requests.</summary>
    internal AuditTarget? Audit { get; init; }

    /// <summary>Set by <see cref="LeaderVerdicts"/>.</summary>
    internal NodeReports Reports { get => field ?? (Leader is null ? NodeReports.Assumed : NodeReports.None); init; }

    internal int? TlsPort { get; init; }

    /// <summary>Outside of a request, nothing is kept between searches.</summary>
    internal PathSearch PathSearch { get => field ?? new(); private init; }

    internal ManagerContext For(HttpContext http) => For(Caller.Of(http), http.RequiredPermission()) with
    {
        UserAgent = http.Request.Headers.UserAgent.ToString(), PathSearch = new(),
    };

    /// <param name="permission">the permission of the request's route</param>
    internal ManagerContext For(Caller caller, Permission? permission) =>
        this with { Caller = caller, IsScoped = !IsClusterWide(permission) };

    internal ReconcileContext ContextOf(StateSnapshot state) => new(state, Time.GetUtcNow(), Ids) { Reports = Reports };

    /// <exception cref="ApiException">the caller's namespace does not exist</exception>
    internal void RequireNamespace()
    {
        if (Caller.Namespace != Namespaces.Default
            && !Store.Current.All(StoredKinds.Namespaces).ContainsKey(Caller.Namespace))
            throw ApiException.Bad($"namespace {Caller.Namespace} does not exist: see swarmnet namespace ls");
    }

    /// <param name="condition">receives the state of all namespaces</param>
    /// <returns>false on timeout</returns>
    internal async Task<bool> WaitUntilAsync(Func<StateSnapshot, bool> condition, TimeSpan limit, CancellationToken ct)
    {
        if (condition(Store.Current))
            return true;
        if (IsWholeRequest)
            return false; // nothing else changes its copy of the state
        using var deadline = new Deadline(limit, Time, ct);
        try
        {
            await foreach (var change in Store.WatchAsync(0, deadline.Token))
                if (condition(change.Snapshot))
                    return true;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The caller reports the timeout.
        }
        return false;
    }

    /// <summary>True if only a cluster-wide role binding can grant the permission. One that no role can grant, such as
    /// that of a deploy webhook, does not count: the webhook must see only the namespace of its service.</summary>
    private static bool IsClusterWide(Permission? permission) => permission is not null
        && !PermissionCatalog.IsNamespaced(permission) && PermissionCatalog.Find(permission.ToString()) is not null;

    internal void Require(Permission permission, string reason)
    {
        if (!Caller.Has(permission))
            throw ApiException.Forbidden($"{Caller.DenialMessage(permission)}: {reason}");
    }
}
