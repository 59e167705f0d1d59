namespace Orchestrator.Manager.Problems;

internal enum ProblemKind
{
    Quorum,
    Manager,
    Node,
    Clone,
    Engine,
    Outdated,
    Disk,
    Memory,
    Network,
    Encryption,
    Proxy,
    Ports,
    Firewall,
    Service,
    OutOfMemory,
    GracePeriod,
    Update,
    Deployment,
    Job,
    Migration,
    Placement,
    Image,
    Route,
    Errors,
    Bypass,
    Label,
    Certificate,
    Ca,
    Credential,
    Backup,
    Schedules,
    Volume,
    Webhook,
    Socket,
    Isolation,
    Metadata,
}

/// <summary>A condition in the cluster that needs an operator's attention.</summary>
/// <param name="Subject">together with the kind, identifies the problem for as long as it lasts</param>
/// <param name="Finding">the description; its severity decides the exit code of <c>doctor</c></param>
internal sealed record Problem(ProblemKind Kind, string Subject, Finding Finding)
{
    public string Id => IdOf(Kind, Subject);

    public string KindName => NameOf(Kind);

    /// <summary>True for a current outage, false for a risk.</summary>
    public bool IsCritical { get; init; } = Finding.Severity == Severity.Error;

    public string SeverityName => SeverityOf(IsCritical);

    /// <summary>The problem also appears briefly in normal operation, such as during a reboot.</summary>
    public bool MayBeTransient { get; init; } = true;

    /// <summary>The problem is announced again at this interval; null to announce it once.</summary>
    public TimeSpan? RepeatInterval { get; init; }

    /// <summary>The stored name; null for a problem of the whole cluster.</summary>
    public string? Namespace { get; init; }

    public Service? Service { get; init; }

    public Node? Node { get; init; }

    public string? Stack { get; init; }

    public string? Volume { get; init; }

    /// <summary>The unavailable node that the problem's service or volume waits for.</summary>
    public NodeId? LostNode { get; init; }

    /// <summary>The outage of another service can cause such a problem.</summary>
    public bool MayBeEffect { get; init; } = Kind is ProblemKind.Service or ProblemKind.Job;

    /// <summary>The problem that explains this one, and is announced in its place.</summary>
    public string? CauseId { get; init; }

    /// <summary>The names of other services and volumes. They are in the problem's namespace, or the default one.
    /// </summary>
    public ImmutableArray<string> Affects { get; init; } = [];

    public static string IdOf(ProblemKind kind, string subject) => $"{NameOf(kind)}/{subject}";

    public static string SeverityOf(bool isCritical) => isCritical ? "critical" : "warning";

    public static Problem Of(ProblemKind kind, Node node, Finding finding) =>
        new(kind, node.Key, finding) { Node = node };

    public static Problem Of(ProblemKind kind, Service service, Finding finding) =>
        new(kind, service.UniqueName!, finding) { Service = service, Namespace = service.Namespace };

    private static string NameOf(ProblemKind kind) => kind switch
    {
        ProblemKind.OutOfMemory => "out-of-memory",
        ProblemKind.GracePeriod => "grace-period",
        _ => kind.ToString().ToLowerInvariant(),
    };
}
