namespace Orchestrator.Core.Model;

/// <summary>Default settings. They match Docker's unless noted.</summary>
public static class Defaults
{
    public const int TaskHistoryLimit = 5;

    public static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    /// <summary>Consecutive failures double the restart delay up to this cap. Swarm mode's is constant.</summary>
    public static readonly TimeSpan RestartDelayCap = TimeSpan.FromMinutes(5);

    /// <summary>A run this long resets the count of consecutive failures.</summary>
    public static readonly TimeSpan StableRun = TimeSpan.FromMinutes(1);

    public const int CrashLoopFailures = 3;

    public static readonly TimeSpan UpdateMonitor = TimeSpan.FromSeconds(5);

    /// <summary>Each task leaves a drained node once its replacement runs. After this time the rest stop.</summary>
    public static readonly TimeSpan DrainDeadline = TimeSpan.FromMinutes(1);

    /// <summary>For a cluster whose stored settings have no value.</summary>
    public static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(5);

    /// <summary>For new clusters. Swarm mode detects a lost host after 15 seconds.</summary>
    public static readonly TimeSpan NewHeartbeatPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Heartbeats a node may miss before it counts as down.</summary>
    public const int HeartbeatGrace = 3;

    /// <summary>Heartbeats a node may miss before it gets no new tasks.</summary>
    public const int HeartbeatsToSuspect = 2;

    /// <summary>The grace period for a daemon restart or upgrade. The host closed the session, so it is not lost, and
    /// its tasks keep running.</summary>
    public static readonly TimeSpan DaemonRestart = TimeSpan.FromSeconds(15);

    public static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(90);
    public static readonly TimeSpan OrphanAfter = TimeSpan.FromHours(24);

    public const int ClusterPort = 2377;

    public const int ApiPort = 2376;

    /// <summary>In every manager's API certificate, so that a client can verify it under any address.</summary>
    public const string ApiServerName = "swarmnet-api";

    /// <summary>The web UI's TCP port, on loopback unless another address is set.</summary>
    public const int WebUiPort = 2378;

    /// <summary>UDP, between all nodes.</summary>
    public const int DataPort = 4789;

    /// <summary>Limited by the range 169.254.N.N, excluding the addresses that a node uses itself.</summary>
    public const int MaxNodeNumber = 16_383;

    /// <summary>The prefix length of automatically allocated subnets.</summary>
    public const int SubnetSize = 24;

    /// <summary>The pool of a new cluster. A subnet hides the machines with the same addresses from tasks, and a host
    /// has no route that reveals a cloud's private network. So the pool avoids the start of 10.0.0.0/8, and its part
    /// from 10.96.0.0 on, where clouds and Kubernetes have their defaults. It is a private range.</summary>
    public const string AddressPool = "10.80.0.0/12";

    /// <summary>The pools of a cluster that has stored none.</summary>
    public static readonly ImmutableArray<string> UnstoredAddressPools = ["10.0.0.0/8"];

    /// <summary>How long a task's crash or kill counts towards a problem.</summary>
    public static readonly TimeSpan FailureWindow = TimeSpan.FromHours(1);
}
