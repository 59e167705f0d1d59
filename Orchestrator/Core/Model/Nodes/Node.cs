using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Core.Model;

/// <summary>A host that has joined the cluster. It has no unique name, because hosts may share a hostname.</summary>
[MessagePackObject]
public sealed record Node : StoreObject
{
    [Key(0)] public required NodeId Id { get; init; }

    [Key(2)] public NodeSpec Spec { get; init; } = new();

    [Key(3)] public NodeDescription Description { get; init; } = new();

    [Key(4)] public NodeStatus Status { get; init; } = new();

    /// <summary>Where other nodes reach this manager, <c>ip:port</c>; empty for a worker.</summary>
    [Key(5)] public string ManagerAddress { get; init; } = "";

    /// <summary>Identifies the node in networks. Assigned as the lowest free number from 1; 0 until then.</summary>
    [Key(6)] public int Number { get; init; }

    /// <summary>Null until an agent that can follow a CA rotation has connected.</summary>
    [Key(7)] public NodeTls? Tls { get; init; }

    /// <summary>The address of another host that keeps connecting with this node's identity; usually empty.</summary>
    [Key(8)] public string CloneAddress { get; init; } = "";

    public override string Key => Id.Value;

    /// <summary>The node's daemon has a session with the leader, or had one a moment ago.</summary>
    public bool IsReady => Status.State == NodeState.Ready;

    /// <summary>The node's tasks count as lost.</summary>
    public bool IsDown => Status.State == NodeState.Down;

    public bool IsSchedulable => IsAvailable && !IsDiskFull;

    public bool IsDiskFull => Description.EngineLabels.ContainsKey(LabelNames.DiskFull);

    /// <summary>Ready, not paused, drained or outdated, and with a working runtime. Its disk may be full.</summary>
    public bool IsAvailable =>
        IsReady && Spec.Availability == Availability.Active && Description.RuntimeError.Length == 0 && !IsOutdated;

    /// <summary>The node keeps its session and its tasks, but gets no new work until it is upgraded.</summary>
    public bool IsOutdated => UpgradeGate.IsOutdated(Description.DaemonVersion);

    /// <summary>Follows the node's name in a message; see <see cref="IsOutdated"/>.</summary>
    public string OutdatedReason => UpgradeGate.DescribeOutdated(Description.DaemonVersion);
}

public enum NodeRole
{
    Worker = 0,
    Manager = 1,
}

public enum Availability
{
    Active = 0,
    Pause = 1,
    Drain = 2,
}

[MessagePackObject]
public sealed record NodeSpec
{
    [Key(0)] public string Name { get; init; } = "";

    /// <summary>Set by managers only; constraints see them as <c>node.labels.*</c>.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(2)] public NodeRole Role { get; init; }

    [Key(3)] public Availability Availability { get; init; }
}

/// <summary>What a node's agent reports about its host. Users set the <see cref="NodeSpec"/> instead.</summary>
[MessagePackObject]
public sealed record NodeDescription
{
    public const string ProcessRuntime = "process";

    [Key(0)] public string Hostname { get; init; } = "";

    [Key(1)] public Platform Platform { get; init; } = new();

    [Key(2)] public NodeResources Resources { get; init; } = new();

    [Key(3)] public string EngineVersion { get; init; } = "";

    /// <summary>Set by the host's administrator; constraints see them as <c>engine.labels.*</c>.</summary>
    [Key(4)] public ImmutableSortedDictionary<string, string> EngineLabels { get; init; } = StringMap.Empty;

    /// <summary><c>Volume/local</c>, <c>Network/bridge</c>, <c>Log/json-file</c>.</summary>
    [Key(5)] public ImmutableArray<string> Plugins { get; init; } = [];

    /// <summary><c>docker</c> or <c>process</c>.</summary>
    [Key(6)] public string Runtime { get; init; } = "";

    /// <summary>Why the runtime cannot start tasks now; empty when it can. Such a node gets no new tasks.</summary>
    [Key(7)] public string RuntimeError { get; init; } = "";

    [Key(8)] public string DaemonVersion { get; init; } = "";

    /// <summary>Images that are present: ids, and references with and without their tags.</summary>
    [Key(9)] public ImmutableArray<string> Images { get; init; } = [];

    /// <summary>The part of <see cref="Resources"/> that the administrator reserves for the host itself.</summary>
    [Key(10)] public NodeResources Reserved { get; init; } = new();

    /// <summary>Null if the node does not support networks.</summary>
    [Key(11)] public NodeNetworking? Networking { get; init; }

    [Key(12)] public AgentCapabilities Capabilities { get; init; }

    /// <summary>Null if there is nothing to report.</summary>
    [Key(13)] public VolumeInventory? Volumes { get; init; }

    /// <summary>If false, a task's image is the path of a program on the host.</summary>
    public bool RunsContainers => Runtime == "docker";
}

/// <summary>The features that a node's host supports or allows.</summary>
/// <remarks>The bits of 0x6FFF1E45 are reserved: older agents set them, and stored nodes have them.</remarks>
[Flags]
public enum AgentCapabilities
{
    None = 0,

    /// <summary>Provides secrets and configs; otherwise tasks would start without them.</summary>
    TaskFiles = 2,

    /// <summary>Verifies, reports and removes volumes.</summary>
    Volumes = 8,

    AllowsPrivileged = 8192,

    AllowsDevices = 16384,

    AllowsHostPid = 32768,
}

public enum NodeState
{
    /// <summary>The node has not connected yet, or has missed heartbeats but does not count as down.</summary>
    Unknown = 0,

    Down = 1,
    Ready = 2,
    Disconnected = 3,
}

[MessagePackObject]
public sealed record NodeStatus
{
    [Key(0)] public NodeState State { get; init; }

    [Key(1)] public string Message { get; init; } = "";

    /// <summary>The node's IP address as seen by the manager.</summary>
    [Key(2)] public string Address { get; init; } = "";

    [Key(3)] public DateTimeOffset Since { get; init; }

    /// <summary>The node is down, and does not respond through the overlay network either.</summary>
    [Key(4)] public bool IsDataPathDown { get; init; }

    /// <summary>Null in older records. Use <see cref="Conditions"/>.</summary>
    [Key(5)] public NodeConditions? StoredConditions { get; init; }

    public NodeConditions Conditions => StoredConditions ?? StoredMessages.ConditionsOf(this);

    public bool HasLeft => State == NodeState.Down && Conditions.HasFlag(NodeConditions.Left);

    public bool IsFenced => State == NodeState.Down && Conditions.HasFlag(NodeConditions.Fenced);

    public bool HasNoDaemon => Conditions.HasFlag(NodeConditions.NoDaemon);

    public NodeStatus AsFenced() => this with
    {
        Message = Message + StoredMessages.NodeFenced, StoredConditions = Conditions | NodeConditions.Fenced,
    };
}

[Flags]
public enum NodeConditions
{
    None = 0,

    Left = 1,

    /// <summary>Unreachable for so long that it has stopped its exclusive tasks, which must never run twice.</summary>
    Fenced = 2,

    /// <summary>The host closed the session, so the daemon has exited while the host stayed up. The node cannot fence
    /// itself: its exclusive tasks may still be running.</summary>
    NoDaemon = 4,
}
