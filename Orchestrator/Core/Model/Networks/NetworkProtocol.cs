namespace Orchestrator.Core.Model;

/// <summary>The state that a node needs to route task traffic and published ports, as a full snapshot or a delta.
/// An agent that has applied it responds with a <see cref="NetworkAck"/>.</summary>
[MessagePackObject]
public sealed record NetworkUpdate : ManagerMessage
{
    [Key(0)] public bool Complete { get; init; } // true for a full snapshot

    [Key(1)] public ulong AppliesTo { get; init; } // the base version of a delta

    [Key(2)] public ulong ResultsIn { get; init; } // the version after this update

    /// <summary>The receiving node's <see cref="RoutedNode.Number"/>.</summary>
    [Key(3)] public int Self { get; init; }

    /// <summary>UDP port of the traffic between nodes.</summary>
    [Key(4)] public int DataPort { get; init; } = Defaults.DataPort;

    [Key(5)] public ImmutableArray<RoutedNode> Nodes { get; init; } = [];

    /// <summary>Networks that tasks of this node are on, and attachable ones.</summary>
    [Key(6)] public ImmutableArray<RoutedNetwork> Networks { get; init; } = [];

    /// <summary>Services on these networks, and all that have a domain or publish ports on every node.</summary>
    [Key(7)] public ImmutableArray<RoutedService> Services { get; init; } = [];

    /// <summary>Tasks of these services that have addresses, and containers that joined these networks.</summary>
    [Key(8)] public ImmutableArray<RoutedTask> Tasks { get; init; } = [];

    [Key(9)] public ImmutableArray<int> RemovedNodes { get; init; } = [];

    [Key(10)] public ImmutableArray<NetworkId> RemovedNetworks { get; init; } = [];

    [Key(11)] public ImmutableArray<ServiceId> RemovedServices { get; init; } = [];

    [Key(12)] public ImmutableArray<TaskId> RemovedTasks { get; init; } = [];

    /// <summary>Null if unchanged.</summary>
    [Key(13)] public ProxySettings? Proxy { get; init; }

    [Key(14)] public ImmutableArray<ServedCertificate> Certificates { get; init; } = [];

    /// <summary>The hosts of removed certificates.</summary>
    [Key(15)] public ImmutableArray<string> RemovedCertificates { get; init; } = [];

    /// <summary>The Kubernetes Services on these networks.</summary>
    [Key(16)] public ImmutableArray<RoutedName> Names { get; init; } = [];

    [Key(17)] public ImmutableArray<string> RemovedNames { get; init; } = []; // IDs of Kubernetes Services

    /// <summary>A <see cref="PortSet"/> of the published ports that bypass the host's input rules. Null means all of
    /// them, in a view that was saved before the managers recorded which ports are in use.</summary>
    [Key(18)] public string? OpenPorts { get; init; }

    public bool IsEmpty => Nodes.IsEmpty && Networks.IsEmpty && Services.IsEmpty && Tasks.IsEmpty
        && RemovedNodes.IsEmpty && RemovedNetworks.IsEmpty && RemovedServices.IsEmpty && RemovedTasks.IsEmpty
        && Proxy is null && Certificates.IsEmpty && RemovedCertificates.IsEmpty && Names.IsEmpty
        && RemovedNames.IsEmpty;
}

[MessagePackObject]
public sealed record RoutedNode
{
    /// <summary>1 to <see cref="Defaults.MaxNodeNumber"/></summary>
    [Key(0)] public required int Number { get; init; }

    /// <summary>The IP address for traffic between nodes.</summary>
    [Key(1)] public string Address { get; init; } = "";

    /// <summary>The WireGuard key; empty for a node that cannot encrypt.</summary>
    [Key(2)] public string PublicKey { get; init; } = "";

    /// <summary>The daemon's setting <c>allow-plain-overlay</c>; null if the node needs none.</summary>
    [Key(3)] public bool? AllowsPlainOverlay { get; init; }
}

[MessagePackObject]
public sealed record RoutedNetwork
{
    [Key(0)] public required NetworkId Id { get; init; }

    [Key(1)] public required int Number { get; init; }

    [Key(2)] public string Name { get; init; } = "";

    [Key(3)] public string Subnet { get; init; } = "";

    [Key(4)] public string Gateway { get; init; } = "";

    [Key(5)] public string Subnet6 { get; init; } = "";

    [Key(6)] public string Gateway6 { get; init; } = "";

    [Key(7)] public bool Internal { get; init; }

    /// <summary>Only for published ports: its tasks can neither reach nor resolve each other.</summary>
    [Key(8)] public bool Ingress { get; init; }

    [Key(9)] public bool Attachable { get; init; }

    [Key(10)] public bool Encrypted { get; init; }

    /// <summary>The engine's driver for an engine-managed network; empty for overlay networks.</summary>
    [Key(11)] public string EngineDriver { get; init; } = "";

    [Key(12)] public string ConfigFrom { get; init; } = "";

    [Key(13)] public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    /// <summary>DNS omits IPv6 addresses, because IPv6 was not requested and serves only published ports.</summary>
    [Key(14)] public bool HidesIpv6 { get; init; }

    /// <summary>The stack that created it; empty when none did.</summary>
    [Key(15)] public string Stack { get; init; } = "";

    /// <summary>IPv4 subnets added as the network grew, oldest first.</summary>
    [Key(16)] public ImmutableArray<string> ExtraSubnets { get; init; } = [];

    [Key(17)] public string Namespace { get; init; } = "";

    /// <summary>Tasks of other namespaces may be on it, so each namespace has its own DNS names.</summary>
    [Key(18)] public bool IsShared { get; init; }
}

/// <summary>A service's load balancing and DNS data, the same for all nodes. A node uses the endpoints on networks that
/// it has not joined only for published ports.</summary>
[MessagePackObject]
public sealed record RoutedService
{
    [Key(0)] public required ServiceId Id { get; init; }

    [Key(1)] public string Name { get; init; } = "";

    /// <summary>Traffic to published ports goes to each task's first address.</summary>
    [Key(2)] public ImmutableArray<RoutedEndpoint> Endpoints { get; init; } = [];

    /// <summary>The ingress ports, with their assigned numbers.</summary>
    [Key(3)] public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>Session affinity by source IP: a client's connections go to the same task.</summary>
    [Key(4)] public bool BySource { get; init; }

    /// <summary>Its tasks search the networks of this stack first; empty outside of stacks.</summary>
    [Key(5)] public string Stack { get; init; } = "";

    [Key(6)] public bool PublishesNotReady { get; init; }

    [Key(7)] public string Namespace { get; init; } = "";

    /// <summary>The HTTP proxy's settings; null if it has neither ingress hosts nor service mesh ports.</summary>
    [Key(8)] public HttpService? Http { get; init; }

    [Key(9)] public NetworkPolicy? Policy { get; init; }

    /// <summary>No task is ready, but a planned replacement is starting: new TCP connections wait for it.</summary>
    [Key(10)] public bool HoldsConnections { get; init; }

    /// <summary>The task that <see cref="RoutedEndpoint.PrimaryAddress"/> leads to; null if there is none.</summary>
    [Key(11)] public TaskId? Primary { get; init; }

    /// <summary>The service has one replica. Inside that task, the service's names resolve to the task.</summary>
    [Key(12)] public bool IsSingle { get; init; }

    /// <summary>The starting task that peers may reach while no task is ready; null if there is none.</summary>
    [Key(13)] public TaskId? Starting { get; init; }

    /// <summary>The host name of all its tasks, if that resolves to the virtual IP; otherwise empty.</summary>
    [Key(14)] public string Hostname { get; init; } = "";
}

/// <summary>A Kubernetes Service: a DNS name, and usually a virtual IP, for the tasks of some services.</summary>
[MessagePackObject]
public sealed record RoutedName
{
    [Key(0)] public required string Id { get; init; }

    /// <summary>Without its labels.</summary>
    [Key(1)] public required ServiceNameSpec Spec { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    /// <inheritdoc cref="ServiceNameRecord.Address"/>
    [Key(3)] public NetworkAddress? Address { get; init; }

    /// <summary>Tasks of this stack prefer it to others with the same DNS name; empty outside of stacks.</summary>
    [Key(4)] public string Stack { get; init; } = "";

    [Key(5)] public DateTimeOffset CreatedAt { get; init; }
}

/// <summary>A service on one of its networks.</summary>
[MessagePackObject]
public sealed record RoutedEndpoint
{
    [Key(0)] public required NetworkId Network { get; init; }

    /// <summary>The virtual IP; empty with DNS round robin.</summary>
    [Key(1)] public string Address { get; init; } = "";

    [Key(2)] public string Address6 { get; init; } = "";

    [Key(3)] public ImmutableArray<string> Aliases { get; init; } = [];

    /// <summary>The VIP of <c>primary.NAME</c>, the database primary; null if no probe identifies a primary.</summary>
    [Key(4)] public NetworkAddress? PrimaryAddress { get; init; }
}

/// <summary>A task, or an attached container, as a destination of traffic.</summary>
/// <remarks><see cref="IsReady"/> decides whether it gets connections. <see cref="AwaitsMinReady"/> and
/// <see cref="IsFallback"/> refine that for the HTTP proxies during an update. <see cref="IsSuspended"/> and
/// <see cref="IsTakingOver"/> prepare for a loss of the managers while the service has no ready task.</remarks>
[MessagePackObject]
public sealed record RoutedTask
{
    [Key(0)] public required TaskId Id { get; init; }

    /// <summary>Empty for an attached container.</summary>
    [Key(1)] public ServiceId Service { get; init; } = new("");

    /// <summary><c>web.1</c></summary>
    [Key(2)] public string Name { get; init; } = "";

    /// <summary>Number of its node.</summary>
    [Key(3)] public int Node { get; init; }

    [Key(4)] public ImmutableArray<NetworkAddress> Addresses { get; init; } = [];

    /// <summary>May get new connections. Normally: running, healthy, not stopping, and on a live node.</summary>
    [Key(5)] public bool IsReady { get; init; }

    /// <summary>Ports whose target differs from the service's. Target 0 means that the task lacks the port.</summary>
    [Key(6)] public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>More DNS names: short container id, host name, and an attached container's aliases.</summary>
    [Key(7)] public ImmutableArray<string> Aliases { get; init; } = [];

    /// <summary>The managers want it to run, whether or not it is ready.</summary>
    [Key(8)] public bool IsDesired { get; init; }

    /// <summary>Its own upstream DNS servers.</summary>
    [Key(9)] public ImmutableArray<string> Nameservers { get; init; } = [];

    /// <summary>It is also on a network of another driver, whose names the engine resolves.</summary>
    [Key(10)] public bool HasEngineNetwork { get; init; }

    /// <summary>The service's namespace. An attached container has none, and uses its network's.</summary>
    [Key(11)] public string Namespace { get; init; } = "";

    /// <summary>The inferred target of routes that name no port; 0 if it is unknown or not needed.</summary>
    [Key(12)] public int HttpPort { get; init; }

    /// <summary>Equal to the service's <see cref="Model.Service.TemplateRevision"/> if the task is current.</summary>
    [Key(13)] public ulong Revision { get; init; }

    [Key(14)] public string Subdomain { get; init; } = "";

    /// <summary>Temporarily stopped, so HTTP proxies skip it. If the service has no ready task, <see cref="IsReady"/>
    /// stays true, because its node may resume it while no manager can update the routes.</summary>
    [Key(15)] public bool IsSuspended { get; init; }

    /// <summary>A starting replacement task. Nodes treat it as ready while they cannot reach a manager.</summary>
    [Key(16)] public bool IsTakingOver { get; init; }

    // Key 17 is reserved.

    /// <summary>An old task whose replacement has not been ready long enough. HTTP proxies try it last.</summary>
    [Key(18)] public bool IsFallback { get; init; }

    /// <summary>Serving, but for less than <c>minReadySeconds</c>, so <see cref="IsReady"/> is still false. HTTP
    /// proxies already send requests to the task.</summary>
    [Key(19)] public bool AwaitsMinReady { get; init; }

    /// <summary>Its node must keep it from the metadata service of a cloud.</summary>
    [Key(20)] public bool BlocksMetadata { get; init; }

    public bool IsStandalone => string.IsNullOrEmpty(Service.Value);
}

/// <summary>Acknowledges that the node has applied a <see cref="NetworkUpdate"/> and all earlier ones.</summary>
[MessagePackObject]
public sealed record NetworkAck : AgentMessage
{
    [Key(0)] public ulong Number { get; init; } // the update's version
}

[MessagePackObject]
public sealed record AssignedNetwork
{
    [Key(0)] public required RoutedNetwork Network { get; init; }

    /// <summary>Empty if the engine assigns the network's addresses.</summary>
    [Key(1)] public string Address { get; init; } = "";

    [Key(2)] public string Address6 { get; init; } = "";

    [Key(3)] public ImmutableArray<string> Aliases { get; init; } = [];

    [Key(4)] public ImmutableSortedDictionary<string, string> DriverOptions { get; init; } = StringMap.Empty;
}

/// <summary>Requests to attach a standalone container to an attachable network.</summary>
[MessagePackObject]
public sealed record AttachRequest
{
    [Key(0)] public required NetworkId Network { get; init; }

    /// <summary>The engine's ID of the container's network endpoint.</summary>
    [Key(1)] public string Endpoint { get; init; } = "";

    /// <summary>The container's DNS names. Sent in a second request: the engine reports them after the join.</summary>
    [Key(2)] public ImmutableArray<string> Names { get; init; } = [];
}

[MessagePackObject]
public sealed record DetachRequest
{
    [Key(0)] public string Endpoint { get; init; } = "";
}

[MessagePackObject]
public sealed record NodeNetworking
{
    /// <summary>Why networking is unavailable, with a remedy; empty if it works.</summary>
    [Key(0)] public string Error { get; init; } = "";

    /// <summary>IP address for the traffic between nodes; empty: the one that the managers see.</summary>
    [Key(1)] public string DataAddress { get; init; } = "";

    /// <summary>The WireGuard key; empty if the node cannot encrypt.</summary>
    [Key(2)] public string PublicKey { get; init; } = "";

    /// <summary>Published ports that another process holds, each with its holder: <c>tcp/80 nginx (812)</c>.</summary>
    [Key(3)] public ImmutableArray<string> PortConflicts { get; init; } = [];

    /// <summary>IPv4 prefixes that the host has routes or addresses in, without default routes.</summary>
    [Key(4)] public ImmutableArray<string> Routes { get; init; } = [];

    [Key(5)] public bool SupportsExtraSubnets { get; init; }

    /// <summary>Why the proxy fails, wholly or partly; otherwise empty. It does not keep tasks off the node.</summary>
    [Key(6)] public string ProxyError { get; init; } = "";

    /// <inheritdoc cref="ProxyReport.FailingRoutes"/>
    [Key(7)] public ImmutableArray<string> FailingRoutes { get; init; } = [];

    /// <summary>The numbers of the probed nodes that do not respond on the path of the tasks' traffic.</summary>
    [Key(8)] public ImmutableArray<int> UnreachablePeers { get; init; } = [];

    /// <summary>The daemon's setting <c>allow-plain-overlay</c>; null if it is not known.</summary>
    [Key(9)] public bool? AllowsPlainOverlay { get; init; }

    /// <summary>The host's input chains that close ports; empty without a firewall.</summary>
    [Key(10)] public ImmutableArray<InputFilter> InputFilters { get; init; } = [];

    /// <inheritdoc cref="ProxyReport.ErringServices"/>
    [Key(11)] public ImmutableArray<ServiceId> ErringServices { get; init; } = [];
}
