namespace Orchestrator.Core.Model;

/// <summary>What an absent setting means. Docker's values, except where a comment says otherwise.</summary>
public static class Defaults
{
    public const int TaskHistoryLimit = 5;

    public static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Swarm mode restarts a crash loop at the same pace for ever; here failures in a row double the delay up to this.
    /// </summary>
    public static readonly TimeSpan RestartDelayCap = TimeSpan.FromMinutes(5);

    /// <summary>A run this long ends a row of failures.</summary>
    public static readonly TimeSpan StableRun = TimeSpan.FromMinutes(1);

    /// <summary>Failures in a row from which <c>service ps</c> calls it a crash loop.</summary>
    public const int CrashLoopFailures = 3;

    /// <summary>How long a new task of an update is watched for failure.</summary>
    public static readonly TimeSpan UpdateMonitor = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Tasks leave a drained node one after the other, each when another one has taken its place; after this time all
    /// that are left go at once.
    /// </summary>
    public static readonly TimeSpan DrainDeadline = TimeSpan.FromMinutes(1);

    /// <summary>Of a cluster whose stored settings do not say it.</summary>
    public static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(5);

    /// <summary>Of a cluster that is made now. Swarm mode notices a lost host after 15 seconds.</summary>
    public static readonly TimeSpan NewHeartbeatPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Heartbeats a node may miss before it counts as down.</summary>
    public const int HeartbeatGrace = 3;

    /// <summary>Heartbeats a node may miss before it gets no new tasks.</summary>
    public const int HeartbeatsToSuspect = 2;

    /// <summary>
    /// For a daemon to start again, or another version of it: its host has ended the session, so it is not lost, and
    /// its tasks go on.
    /// </summary>
    public static readonly TimeSpan DaemonRestart = TimeSpan.FromSeconds(15);

    public static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(90);
    public static readonly TimeSpan OrphanAfter = TimeSpan.FromHours(24);

    public const int ClusterPort = 2377;

    /// <summary>Of the API over TLS, as Docker's.</summary>
    public const int ApiPort = 2376;

    /// <summary>In the certificate of every manager's TLS listener, so a client can verify it under any address.
    /// </summary>
    public const string ApiServerName = "swarmnet-api";

    /// <summary>TCP, of the host's own loopback unless another address is set.</summary>
    public const int PagePort = 2378;

    /// <summary>UDP, between all nodes.</summary>
    public const int DataPort = 4789;

    /// <summary>Of 169.254.N.N, without those that a node uses itself.</summary>
    public const int MostNodeNumbers = 16_383;

    /// <summary>Prefix of the subnets that networks get when none is named.</summary>
    public const int SubnetSize = 24;

    public static readonly ImmutableArray<string> AddressPools = ["10.0.0.0/8"];
}
