namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Diagnostic facts about this host and its membership. A property is null if it does not apply.</summary>
public sealed record HostDiagnostics
{
    public DateTimeOffset Now { get; init; }

    public LocalNodeStatus Node { get; init; } = new();

    public required DiskDiagnostics Disk { get; init; }

    public required EngineDiagnostics Engine { get; init; }

    public CertificateDiagnostics? Certificate { get; init; }

    /// <summary>Null while the node has a session with the leader.</summary>
    public DisconnectionDiagnostics? Disconnection { get; init; }

    /// <summary>A manager's advertised address, if it does not lead to this host; otherwise empty.</summary>
    public string StaleAddress { get; init; } = "";

    /// <summary>Set only on a manager.</summary>
    public GroupDiagnostics? Group { get; init; }

    /// <summary>Set if tasks or published ports use networks.</summary>
    public NetworkDiagnostics? Networks { get; init; }

    public DiscoveryDiagnostics? Discovery { get; init; }

    public ImmutableArray<FirewallDiagnostics> Firewalls { get; init; } = [];
}

/// <param name="Manager">the last manager that was tried, as <c>ip:port</c></param>
/// <param name="IsClone">another host is connected as this node</param>
public sealed record DisconnectionDiagnostics(string Manager, string Error, bool IsClone);

/// <summary>An active ufw or firewalld.</summary>
public sealed record FirewallDiagnostics(string Name, IReadOnlyList<string> Commands);

public sealed record DiskDiagnostics
{
    public required string Directory { get; init; }

    public long FreeBytes { get; init; }

    /// <summary>0 if unknown.</summary>
    public long TotalBytes { get; init; }

    /// <summary>The median latency of a small durable write; null if writing failed.</summary>
    public TimeSpan? Flush { get; init; }

    /// <summary>Why a write could not be made durable; empty when it could.</summary>
    public string Error { get; init; } = "";
}

public sealed record EngineDiagnostics
{
    /// <summary><c>docker</c> or <c>process</c>; empty when none could be chosen.</summary>
    public string Runtime { get; init; } = "";

    /// <summary>Why the runtime cannot start tasks now; empty when it can.</summary>
    public string Error { get; init; } = "";

    /// <summary>Why the node's disk counts as full; empty if it does not.</summary>
    public string DiskFull { get; init; } = "";

    /// <summary>Why the node is under memory pressure; empty if it is not.</summary>
    public string MemoryPressure { get; init; } = "";

    /// <summary>1 or 2; 0 when there are no control groups.</summary>
    public int CgroupVersion { get; init; }

    /// <summary>Files and connections that the daemon may have open at once; null when there is no limit.</summary>
    public long? OpenFiles { get; init; }
}

public sealed record CertificateDiagnostics(DateTimeOffset NotBefore, DateTimeOffset NotAfter);

public sealed record GroupDiagnostics
{
    public int Voters { get; init; }

    /// <summary>Reachable voters, including this one.</summary>
    public int Reachable { get; init; }

    public bool HasLeader { get; init; }

    /// <summary>Describes acknowledged data that this member lost; empty if none.</summary>
    public string LostData { get; init; } = "";

    /// <summary>This member's disk does not finish a write of the log.</summary>
    public bool IsStalled { get; init; }

    public ImmutableArray<PeerDiagnostics> Peers { get; init; } = [];
}

public sealed record PeerDiagnostics
{
    public required string Address { get; init; }

    public bool IsReachable { get; init; }

    /// <summary>The peer counts as unreachable only because it stores no entries.</summary>
    public bool IsStalled { get; init; }

    /// <summary>Why the peer is unreachable; empty if unknown.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The probe result; null if the peer was not probed or did not respond.</summary>
    public PeerProbeResult? Probe { get; init; }
}

/// <param name="ClockOffset">how far the peer's clock is ahead of this host's, assuming symmetric latency</param>
/// <param name="RoundTrip">the probe's round-trip time; the clock offset is accurate to half of it</param>
public sealed record PeerProbeResult(bool ReachesUs, TimeSpan ClockOffset, TimeSpan RoundTrip);
