using System.Net;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Primitives.Firewalls;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Metrics;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.Executable.Composition;

/// <param name="Manager">already running; null for a worker</param>
internal sealed record RunningNodeContext(StoredNode State, LiveIdentity Identity, RunningManager? Manager);

/// <param name="Removed">the managers removed the node from the cluster</param>
/// <param name="SaveIdentity">persists a new certificate</param>
/// <param name="IdentityChanged">the new certificate is in use</param>
internal sealed record NodeEvents(Action Removed, Action<NodeIdentity> SaveIdentity, Action IdentityChanged);

/// <summary>The components that run while this host is in a cluster. Disposing them leaves tasks running.</summary>
internal sealed class RunningNode : IAsyncDisposable
{
    private readonly LoopGroup _loops;
    private readonly NodeNetwork _network;
    private readonly IContainerRuntime _runtime;
    private readonly PluginHost? _plugins;
    private volatile StoredNode _state;
    private volatile RunningManager? _manager;

    private RunningNode(
        RunningNodeContext node, HostContext context, NodeNetwork network, IContainerRuntime runtime, Agent agent)
    {
        (_state, Identity, _manager) = (node.State, node.Identity, node.Manager);
        (_network, _runtime, Agent) = (network, runtime, agent);
        _plugins = context.PluginHost;
        _loops = new LoopGroup(context, context.Logging.For("Roles.RunningNode"));
    }

    public StoredNode State => _state;

    public required TrafficMeter Traffic { get; init; }

    public LiveIdentity Identity { get; }

    public Agent Agent { get; }

    /// <summary>Null while this node is a worker.</summary>
    public RunningManager? Manager => _manager;

    /// <summary>Each as <c>ip:port</c>.</summary>
    public ImmutableArray<string> KnownManagers => Agent.Managers;

    public RoleStep NextRoleStep() => new RoleDecision(
        Identity.Current.Role, Agent.DesiredRole, Manager is not null, Manager is { Replica.WasRemoved: true })
    {
        HasLostData = Manager is { Replica.Node.Status.LostData.Length: > 0 },
    }.Next();

    public NodeDescription Description => Agent.Description;

    public RequiredPorts OverlayPorts => _network.ReadRequiredPorts();

    public LocalNodeStatus Status => new()
    {
        Role = Manager is null ? LocalNodeRole.Worker : LocalNodeRole.Manager,
        NodeId = new NodeId(State.NodeId),
        ClusterId = new ClusterId(State.ClusterId),
        IsDisconnected = Agent.SessionFailure is not null,
        Address = State.AdvertiseAddress.Length > 0 ? AddressOf(State.AdvertiseAddress) : SourceAddress ?? "",
        Managers = Manager is null
            ? [.. KnownManagers.Select(address => new RemoteManager(null, address))]
            : [new RemoteManager(new NodeId(State.NodeId), State.AdvertiseAddress)],
    };

    public static RunningNode Start(RunningNodeContext node, HostContext context, NodeEvents events)
    {
        var network = NetworkOf(node.State, context);
        var runtime = RuntimeFactory.Create(node.State, context, network);
        RunningNode? running = null; // the agent's callbacks capture it before it can be created
        var options = new AgentOptions
        {
            DataDirectory = DataPaths.Create(context.Paths.Agent),
            MemoryDirectory = HostMemory.Find(context.Options.DataDirectory),
            Hostname = context.Options.Hostname,
            FormerNodeIds = NodeIdHistory.Record(context.Options.DataDirectory, node.State.NodeId),
            EngineLabels = context.Options.EngineLabels,
            Reserved = context.Options.Reserve,
            GenericResources = context.Options.GenericResources,
            AllowedHostAccess = context.Options.AllowedHostAccess,
            MinFreeDisk = context.Options.MinFreeDisk,
            MinFreeMemory = context.Options.MinFreeMemory,
            ImageGcFreeDisk = context.Options.ImageGcFreeDisk,
            DaemonVersion = HostDescription.Version,
            Managers = node.Manager is { } manager ? [manager.LocalAddress] : [.. node.State.Managers],
            LocalManager = node.Manager?.LocalAddress,
            BootstrapManagers = [.. node.Manager?.Replica.OtherManagers ?? [], .. node.State.Managers],
            AttachSocket = Path.Combine(context.Paths.Networks, HelperOptions.AttachSocketFile),
            CheckSocket = Path.Combine(context.Paths.Networks, HelperOptions.CheckSocketFile),
            NodeRemoved = events.Removed,
            Encryption = context.Encryption,
            // In a CA rotation, a manager trusts new root certificates only once its Raft snapshot has them.
            MayTrust = roots => running?.Manager?.Replica.Keys.HasStored(roots) ?? true,
            SaveIdentity = events.SaveIdentity,
            IdentityChanged = events.IdentityChanged,
        };
        var paths = new NodeNetworkSettings(context.Options.DataDirectory, Binary: "", DataAddress: "");
        var traffic = new TrafficMeter(paths.ProxyDirectory, context.Time);
        var agent = new Agent(new AgentContext(options, runtime, node.Identity, context.Time)
        {
            Loggers = context.Logging,
            Network = network,
            Audit = context.Audit,
            PluginHost = context.PluginHost,
            Traffic = traffic,
            LogCollector = TelemetryExport.CollectorOfTaskLogs(context.Options, Environment.GetEnvironmentVariable),
            ConnectLocally = id => running?.Manager?.TryConnectLocally(id, node.Identity.Current.NodeId),
            LocalAddressOf = address => (running is null ? node.Manager : running.Manager) is { } local
                && local.Address == address ? local.LocalAddress : null,
            AccessLog = new AccessLogReader(paths.AccessLogDirectory, context.Time),
            Sockets = runtime is DockerRuntime ? RuntimeFactory.SocketsOf(context) : null,
        });
        running = new RunningNode(node, context, network, runtime, agent) { Traffic = traffic };
        running._loops.Start("networks", network.RunAsync);
        running._loops.Start("agent", async ct =>
        {
            await network.WaitForKeyAsync(ct); // the agent's first report must include the WireGuard key
            await agent.RunAsync(ct);
        });
        return running;
    }

    public static NodeNetwork NetworkOf(StoredNode state, HostContext context)
    {
        var settings = new NodeNetworkSettings(
            context.Options.DataDirectory, Environment.ProcessPath!, state.DataAddress)
        {
            ReadSecret = context.Encryption.ReadFile, WriteSecret = context.Encryption.WriteFile,
            AllowsPlainOverlay = context.Options.AllowsPlainOverlay,
        };
        var runtimeSettings = state.Runtime == RuntimeFactory.Process
            ? settings with { Plugin = "" } // no Docker engine, so no network driver plugin
            : settings with { EngineBootTime = TimeSpan.FromMinutes(2) }; // Docker may start this long after boot
        return new NodeNetwork(runtimeSettings, context.Time, context.Logging);
    }

    /// <summary>Removes all cluster networks from this host when it leaves, after its tasks are gone.</summary>
    /// <exception cref="NetworkException">the removal was incomplete</exception>
    /// <exception cref="RuntimeException">the runtime does not respond</exception>
    public async Task LeaveNetworksAsync(CancellationToken ct)
    {
        try
        {
            await _runtime.ReconcileNetworksAsync([], ct);
        }
        finally
        {
            await _network.RemoveAsync(ct);
        }
    }

    public NodeNetwork Network => _network;

    public RoutedNetwork? FindNetwork(NetworkId id) => _network.Find(id);

    public Task<NetworkDiagnostics?> DiagnoseNetworksAsync(CancellationToken ct) => _network.DiagnoseAsync(ct);

    /// <summary>Switches between manager and worker. The agent keeps running.</summary>
    /// <param name="manager">now owned by this node; the caller takes ownership of the previous one</param>
    public void SetRole(StoredNode state, RunningManager? manager) => (_state, _manager) = (state, manager);

    public async ValueTask DisposeAsync()
    {
        await _loops.DisposeAsync();
        _plugins?.Assign([]);
        Agent.Dispose();
        Traffic.Dispose();
        await _runtime.DisposeAsync();
        _network.Dispose();
        if (Manager is { } manager)
            await manager.DisposeAsync();
    }

    /// <summary>For a worker without an advertise address: the source address of its route to a manager.</summary>
    private string? SourceAddress => field ??= KnownManagers.Select(AddressChoice.SourceTowards)
        .FirstOrDefault(address => address is not null);

    private static string AddressOf(string endPoint) =>
        IPEndPoint.TryParse(endPoint, out var parsed) ? parsed.Address.ToString() : "";
}
