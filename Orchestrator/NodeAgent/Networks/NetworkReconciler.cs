using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Policies;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <param name="View">the cluster's nodes, networks, services and tasks, as the managers sent them</param>
/// <param name="Published">host ports that are forwarded to this node's tasks</param>
internal sealed record DesiredNetworkState(
    NetworkView View, ImmutableArray<PublishedTask> Published, ImmutableDictionary<TaskId, TaskNetworks> PreparedTasks)
{
    /// <summary>Networks that tasks of this node are on, or are about to be.</summary>
    internal ImmutableArray<RoutedNetwork> Networks =>
    [
        .. View.Networks.Values
            .Concat(PreparedTasks.Values.SelectMany(task => task.Networks).Select(assigned => assigned.Network))
            .Where(network => network.EngineDriver.Length == 0)
            .DistinctBy(network => network.Id),
    ];

    /// <summary>A host is left untouched while its cluster uses no networks.</summary>
    internal bool NeedsRouter => Networks.Any(network => !network.Ingress) || !Published.IsEmpty
        || !PreparedTasks.IsEmpty
        || View.Services.Values.Any(service => !service.Ports.IsEmpty || service.Http is { Routes.IsEmpty: false })
        || View.Tasks.Values.Any(task => task.Node == View.Self && !task.Addresses.IsEmpty);
}

/// <summary>Reconciles the kernel's network configuration with the desired state. The router is the network namespace
/// for overlay traffic, and a VXLAN device connects it to other nodes.</summary>
/// <remarks>Two loops call this class, and both periodically set <c>fullCheck</c> to resync. <see cref="ApplyAsync"/>
/// writes devices, routes, rules and conntrack entries. <see cref="MaintainAsync"/> does the slow setup that only new
/// tasks wait for. All calls except <see cref="MaintainAsync"/> must be serialized.</remarks>
internal sealed partial class NetworkReconciler(
    NetworkTools tools, NodeNetworkSettings settings, RouterNamespace netns, ILogger logger) : IDisposable
{
    /// <summary>The kernel removes IPv6 from a device with a smaller MTU.</summary>
    private const int MinIpv6Mtu = 1280;

    private static readonly string LimitReached =
        $"(limit reached: ports can be published on at most {OverlayAddresses.MaxDnatTargets} addresses of a host)";

    private static readonly ImmutableArray<string> Nft = ["nft", "-f", "-"];

    private readonly HostFirewall _firewall = new(tools, settings);
    private readonly PortReserver _portReserver = new(settings.HostNetns);
    private readonly Router _router = new(tools, settings, netns);
    private readonly Tunnel _tunnel = new(tools, settings);
    private readonly Uplink _uplink = new(tools, settings, netns.Path);

    /// <summary>Launches the helper process, which serves DNS and the Docker network driver.</summary>
    private readonly HelperLauncher _helper = new(
        new HelperOptions(settings.Directory, settings.DnsTableFile, netns.Path, settings.Plugin, settings.Resolvers)
        {
            ProxyDirectory = settings.ProxyDirectory,
        },
        settings.Binary, TimeProvider.System);

    private readonly ConntrackUpdater _conntrack = new(tools, settings, netns.Path, logger);
    private readonly HostUdpFlows _udpFlows = new(tools, settings);
    private readonly ExtraRoutes _extraRoutes = new(tools, netns.Path);
    private readonly NetlinkMonitor _routingChanges = NetlinkMonitor.ForRouting(settings.HostNetns);
    private readonly NetlinkMonitor _ruleChanges = NetlinkMonitor.ForNftables(settings.HostNetns);
    private readonly RepairSchedule _driftChecks = new();

    /// <summary>Chains of removed networks, which interfaces may still use.</summary>
    private readonly HashSet<string> _obsoleteChains = [];

    /// <summary>The router's routes and rules as last written. If null, all of them are written again.</summary>
    private RouterState? _appliedRouter;

    /// <summary>The last state that was fully applied; null at the start, and after a failure or removal.</summary>
    private volatile DesiredNetworkState? _applied;

    private LocalPortPlan _hostPorts = LocalPortPlan.Empty;

    /// <summary>A new router, VXLAN device, subnet or policy increments this, so that the slow setup reruns.</summary>
    private volatile int _setupGeneration = 1;

    private volatile int _completedSetupGeneration;

    private (DesiredNetworkState? Desired, string Links, string Resolvers) _nftSetInputs;
    private string _hostRules = ""; // the host's nftables rules, as last written
    private string _hostListing = ""; // nft's output after that write, to detect drift; empty if unknown
    private string _dnsTable = "";
    private VxlanSpec? _vxlan;

    /// <summary>Connects containers to the router with veth pairs.</summary>
    internal Connector Connector { get; } = new(tools, netns.Path, Environment.ProcessId);

    internal PolicyEnforcer Policies { get; } = new(tools, netns.Path, logger);

    internal ProxyReconciler Proxy { get; } = new(tools, settings, netns.Path, TimeProvider.System, logger);

    /// <summary>The redirection to the service mesh's proxy that the router's rules currently implement.</summary>
    internal MeshRedirect Mesh { get; private set; } = MeshRedirect.None;

    internal string Netns => _router.Netns;

    internal int DeviceMtu { get; private set; } = UnderlayMtu.Ethernet; // the MTU of the underlay network

    /// <summary>The MTU of the tasks' interfaces.</summary>
    internal int Mtu => _vxlan?.Mtu ?? VxlanSpec.MtuOver(UnderlayMtu.Ethernet, AddressFamily.InterNetwork);

    /// <summary>Published ports that this node cannot forward, each with a human-readable reason.</summary>
    internal ImmutableArray<string> PortConflicts { get; private set; } = [];

    /// <summary>The slow setup is complete, so tasks may join: the helper runs, and the firewall is open.</summary>
    internal bool IsMaintained => _completedSetupGeneration == _setupGeneration;

    /// <summary>TCP resets remain: call <see cref="ApplyAsync"/> after <see cref="ResetSchedule.Interval"/>.</summary>
    internal bool HasPendingResets => _applied is not null && _conntrack.HasPendingResets;

    internal static async Task<NetworkReconciler> CreateAsync(
        NetworkTools tools, NodeNetworkSettings settings, ILogger logger, CancellationToken ct)
    {
        var netns = await RouterNamespace.FindAsync(tools, settings.HostNetns, ct);
        var reconciler = new NetworkReconciler(tools, settings, netns, logger);
        await reconciler.Proxy.AdoptAsync(ct);
        return reconciler;
    }

    /// <param name="fullCheck">also clean up, and revert drift: changes by other programs</param>
    /// <param name="onRouted">called as soon as the router has the routes and rules, even if a later part fails</param>
    /// <exception cref="NetworkException">applying failed; the next call starts from scratch</exception>
    internal async Task ApplyAsync(DesiredNetworkState desired, bool fullCheck, Action onRouted, CancellationToken ct)
    {
        try
        {
            var checksDrift = fullCheck && IsDriftCheckDue(); // the check starts many processes, so it is often skipped
            if (_appliedRouter is null || checksDrift || !SamePeers(_applied?.View, desired.View))
                await EnsureRouterAsync(desired.View, ct);
            // Network policies come first, so that each allowed caller is in the allow-lists before it has a route.
            var mustRewriteAllRules = _appliedRouter is null;
            await Policies.FilterAsync(desired, mustRewriteAllRules, ct);
            _hostPorts = _hostPorts.Next(desired.Published);
            await RouteAsync(desired, fullCheck, onRouted, ct);
            await PublishAsync(desired, fullCheck, checksDrift, ct);
            await _tunnel.RemoveLegacyAsync(ct);
            await _uplink.ReleaseAsync(ct); // frees the old address ranges, now that the host's rules use new ones
            if (checksDrift)
                _driftChecks.Complete(DrainNotifications());
            await Policies.ShapeAsync(desired.View, Mtu, ct); // traffic shaping, for bandwidth limits
            if (fullCheck)
                await DeleteObsoleteChainsAsync(ct);
            var needsSetup =
                HasNewSubnets(desired.View) || PolicyEnforcer.HavePoliciesChanged(_applied?.View, desired.View);
            _applied = desired;
            if (needsSetup)
                _setupGeneration++;
        }
        catch
        {
            ForgetAppliedState();
            throw;
        }
    }

    /// <summary>Keeps the helper running, the host's firewall open, and the router's nftables sets current.</summary>
    /// <param name="fullCheck">check everything, not only that the helper is running</param>
    /// <returns>the applied view; null if it is unknown, in which case nothing was done</returns>
    internal async Task<NetworkView?> MaintainAsync(bool fullCheck, CancellationToken ct)
    {
        var generation = _setupGeneration;
        if (_applied is not { View: var view } desired)
            return null;
        await _extraRoutes.AddAsync(view.Networks.Values, ct);
        if (!fullCheck && IsMaintained)
        {
            await _helper.EnsureAsync(ct);
            return view;
        }
        await Task.WhenAll(_helper.EnsureAsync(ct), _firewall.OpenAsync(TunneledPort(view), ct));
        var resolvers = DnsServers.NftSetScript(settings.Resolvers);
        var inputs = (desired, string.Join(' ', _router.ReadDeviceNames()), resolvers);
        if (!IsMaintained || inputs != _nftSetInputs)
        {
            await Connector.RepairAsync(ct); // updates the sets after container interfaces have disappeared
            await tools.RunAsync(_router.Netns, Nft, resolvers, ct);
            _nftSetInputs = inputs;
        }
        _completedSetupGeneration = generation;
        return view;
    }

    /// <summary>Whether all installed host rules still exist. Read-only.</summary>
    internal async Task<bool> HasRulesAsync(CancellationToken ct) => _applied is null
        || (await ListRulesAsync(ct) == _hostListing && await _firewall.IsOpenAsync(TunneledPort(_applied.View), ct));

    internal async Task RemoveAsync(CancellationToken ct)
    {
        var isManagedByOtherDaemon = !await _router.IsFreeAsync(ct);
        if (isManagedByOtherDaemon)
            return;
        ForgetAppliedState();
        _vxlan = null;
        _portReserver.Reserve([], refresh: false);
        if (Directory.Exists(settings.Directory))
            await _helper.StopAsync();
        await Proxy.RemoveAsync(ct);
        await _router.RemoveAsync(ct);
        await _tunnel.RemoveAsync(await DevicesAsync(ct), ct);
        await _firewall.CloseAsync(ct);
        await new HostForwarding(tools, settings).RestoreAsync(ct);
        await tools.RunAsync(
            settings.HostNetns, Nft, $"add table {HostRules.Table}\ndelete table {HostRules.Table}\n", ct);
        File.Delete(settings.DnsTableFile);
        if (Directory.Exists(settings.Directory))
            Directory.Delete(settings.Directory, recursive: true);
    }

    public void Dispose()
    {
        _portReserver.Dispose();
        Connector.Dispose();
        Proxy.Dispose();
        _routingChanges.Dispose();
        _ruleChanges.Dispose();
    }

    private void ForgetAppliedState() => (_appliedRouter, _applied, _hostListing) = (null, null, "");

    private bool IsDriftCheckDue()
    {
        // During boot, enabling IP forwarding waits for the Docker engine. No event signals the end of that wait.
        var isBooting =
            Environment.TickCount64 < (settings.EngineBootTime + (3 * settings.CheckInterval)).TotalMilliseconds;
        return _driftChecks.IsDue(DrainNotifications()) || isBooting || !_router.IsIntact() || !_uplink.IsConverged();
    }

    private bool HasNewSubnets(NetworkView view) => view.Networks.Any(network => network.Value.ExtraSubnets.Length
        > _applied?.View.Networks.GetValueOrDefault(network.Key)?.ExtraSubnets.Length);

    private int? DrainNotifications() => _routingChanges.Drain() + _ruleChanges.Drain();

    /// <summary>Creates or repairs the router, and its connections to the host and to other nodes.</summary>
    private async Task EnsureRouterAsync(NetworkView view, CancellationToken ct)
    {
        var text = view.Nodes.TryGetValue(view.Self, out var self) ? self.Address : settings.DataAddress;
        if (!IPAddress.TryParse(text, out var address))
            throw new NetworkException("the managers have not sent this node's address yet");
        var devices = await DevicesAsync(ct);
        var (mtu, taskMtu) = MtusOf(
            await UnderlayMtu.ReadAsync(tools, settings.HostNetns, view, address, devices, ct), view, address);
        var local = devices.Any(device => device.Addresses.Contains(address)) ? address : null; // null behind NAT
        var link = new VxlanSpec(view.Self, DataTransport.PortOf(view), local, taskMtu);

        // VXLAN and WireGuard may swap ports, so an outdated VXLAN device is removed before the tunnel is configured.
        var observed = await _router.ObserveAsync(ct);
        var existingVxlanSpec = observed.VxlanAlias; // as text; empty if incomplete; null if there is no device
        var keepsVxlan = link.CanReuse(existingVxlanSpec);
        if (existingVxlanSpec is not null && !keepsVxlan)
        {
            await TryRemoveAsync(Nft, RouterRules.DropWithoutLink, ct); // drops packets meanwhile, so clients retry
            await _router.DeleteVxlanAsync(ct);
        }
        await _tunnel.ApplyAsync(view, address, mtu, devices, ct);
        await EnsureUplinkAsync(observed, devices, ct);
        if (!keepsVxlan)
            await _router.CreateVxlanAsync(link, ct);
        else if (existingVxlanSpec != $"{link}")
            await _router.SetVxlanMtuAsync(link, ct);
        if (!observed.Exists || !keepsVxlan)
            (_appliedRouter, _setupGeneration) = (null, _setupGeneration + 1); // apply everything again
        if (!observed.Exists)
            LogRouterCreated(logger, _router.Netns);
        else if (!observed.IsUp || string.IsNullOrEmpty(existingVxlanSpec))
            LogRouterRepaired(logger);
        (_vxlan, DeviceMtu) = (link, mtu);
    }

    /// <summary>Sets up the router and its uplink: the veth pair to the host, whose end there is sn0.</summary>
    private async Task EnsureUplinkAsync(
        RouterObservation observed, ImmutableArray<HostDevice> devices, CancellationToken ct)
    {
        if (observed.IsUp && _vxlan is not null)
            await _router.RepairHostAsync(ct);
        else
            await _router.EnsureAsync(observed.Exists, ct);
        var uplink = observed.Exists ? devices.FirstOrDefault(device => device.Name == "sn0") : null;
        await _uplink.ApplyAsync(uplink?.Addresses ?? [], ct);
    }

    /// <summary>Raises both MTUs if the task MTU is too low for IPv6. The host then fragments large packets.</summary>
    private (int Device, int Task) MtusOf(int mtu, NetworkView view, IPAddress address)
    {
        var taskMtu = VxlanSpec.MtuOver(
            DataTransport.Encrypts(view) ? mtu - DataTransport.Overhead : mtu, address.AddressFamily);
        return settings.HasIpv6 && taskMtu < MinIpv6Mtu ? (mtu + MinIpv6Mtu - taskMtu, MinIpv6Mtu) : (mtu, taskMtu);
    }

    private async Task<ImmutableArray<HostDevice>> DevicesAsync(CancellationToken ct) =>
        HostDevice.Read(await tools.RunAsync(settings.HostNetns, ["ip", "-j", "addr", "show"], "", ct));

    /// <summary>Adds routes first, then the rules that use them, and removes unused routes last.</summary>
    private async Task RouteAsync(DesiredNetworkState desired, bool fullCheck, Action onRouted, CancellationToken ct)
    {
        var mesh = Proxy.Mesh;
        var desiredRouter = RouterState.Of(desired.View, desired.Networks, _hostPorts.Ports, settings.HasIpv6, mesh);
        var (oldChains, oldRoutes) = _appliedRouter is null
            ? await _router.ListLeftoversAsync(ct) // reads what is in the kernel, such as from a previous daemon
            : new RouterLeftovers([], _appliedRouter.Routes);
        // A route to a removed task is kept while connections that were redirected to another task still use it.
        var keptAddresses = desiredRouter.KeepRoutesToRemovedTasks(oldRoutes);
        var change = _appliedRouter is null
            ? RouterChange.FromScratch(oldChains, oldRoutes, desiredRouter)
            : RouterChange.Between(_appliedRouter, desiredRouter);
        await RunInRouterAsync(["bridge", "-batch", "-"], change.Forwarding, ct);
        await RunInRouterAsync(["ip", "-batch", "-"], change.Routes, ct);
        await RunInRouterAsync(Nft, change.Rules, ct);
        Mesh = mesh;
        onRouted();
        WriteDnsTable(desired);
        if (change.Cleanup.Length > 0)
            await TryRemoveAsync(["ip", "-force", "-batch", "-"], change.Cleanup, ct);
        _appliedRouter = desiredRouter;
        _obsoleteChains.ExceptWith(desiredRouter.Chains.Keys);
        _obsoleteChains.UnionWith(change.RemovedChains);
        // New rules affect only new connections, so existing conntrack entries must be updated too.
        await _conntrack.ResetStaleUdpFlowsAsync(desired.View, ct);
        var unusedAddresses = await _conntrack.DrainConnectionsAsync(desired, keptAddresses, fullCheck, ct);
        if (unusedAddresses.Count > 0)
            await TryRemoveAsync(["ip", "-force", "-batch", "-"], desiredRouter.RemoveRoutes(unusedAddresses), ct);
    }

    private async Task DeleteObsoleteChainsAsync(CancellationToken ct)
    {
        foreach (var chain in _obsoleteChains.ToArray())
            if (await TryRemoveAsync(Nft, RouterChange.DeleteChain(chain), ct))
                _obsoleteChains.Remove(chain);
    }

    /// <summary>Forwards published ports from the host to the router, unless a host program has taken them.</summary>
    private async Task PublishAsync(DesiredNetworkState desired, bool fullCheck, bool checksDrift, CancellationToken ct)
    {
        var published = PublishedPorts(desired.View);
        var conflicts = _portReserver.Reserve(published, fullCheck);
        var resolverPorts = published.SelectMany(PortReserver.ResolverPortsOf).ToHashSet(); // left to the host's DNS
        LocalPortKey[] exemptions = [.. conflicts.Keys.Where(port => port.Address is not null), .. resolverPorts];
        PortConflicts =
        [
            .. conflicts.Where(port => !resolverPorts.Contains(port.Key)).Select(port => $"{port.Key} {port.Value}")
                .Concat(_hostPorts.Unmapped.Select(port => $"{port} {LimitReached}"))
                .Order(StringComparer.Ordinal),
        ];
        var onAllAddresses = published.Where(port => port.Address is null && !conflicts.ContainsKey(port));
        var onOneAddress = _hostPorts.Ports.Where(p => p.Key.Address is not null && !conflicts.ContainsKey(p.Key));
        var hasNamespaces =
            desired.View.Tasks.Values.Any(task => task.Node == desired.View.Self && task.Namespace.Length > 0);
        var rules = HostRules.Render(
            onAllAddresses, onOneAddress, exemptions, _uplink.Range4, _uplink.Range6, hasNamespaces);
        rules += HostRules.RenderTrustedProxyRules(
            desired.View.Proxy, ProxyRules.GatewayPorts(desired.View), _uplink.Range4, _uplink.Range6);
        var areWritten = rules == _hostRules && _hostListing.Length > 0;
        var hasDrifted = areWritten && checksDrift && await ListRulesAsync(ct) != _hostListing;
        if (!areWritten || hasDrifted)
            await WriteHostRulesAsync(rules, published.Except(conflicts.Keys), exemptions, fullCheck, ct);
    }

    /// <param name="exemptions">addresses at which a host program keeps a port that is otherwise forwarded</param>
    private async Task WriteHostRulesAsync(
        string rules, IEnumerable<LocalPortKey> ports, LocalPortKey[] exemptions, bool fullCheck, CancellationToken ct)
    {
        await tools.RunAsync(settings.HostNetns, Nft, rules, ct);
        if (_hostListing.Length > 0 && rules == _hostRules)
            LogRulesRestored(logger);
        try
        {
            await _udpFlows.ResetAsync(ports, exemptions, rulesWereLost: fullCheck || _hostListing.Length == 0, ct);
        }
        catch (NetworkException e)
        {
            LogUdpResetFailed(logger, e.Message);
        }
        _hostRules = rules;
        _hostListing = await ListRulesAsync(ct);
    }

    private HashSet<LocalPortKey> PublishedPorts(NetworkView view) => view.Services.Values
        .SelectMany(service => service.Ports)
        .Where(port => port.Published > 0)
        .Select(port => new LocalPortKey(port.Protocol, null, port.Published))
        .Concat(ProxyRules.GatewayPorts(view).Select(port => new LocalPortKey(PortProtocol.Tcp, null, port)))
        .Concat(_hostPorts.Ports.Select(port => port.Key))
        .ToHashSet();

    private static int TunneledPort(NetworkView view) => DataTransport.Encrypts(view) ? DataTransport.PortOf(view) : 0;

    /// <returns>empty if the table does not exist</returns>
    private async Task<string> ListRulesAsync(CancellationToken ct)
    {
        try
        {
            return await tools.RunAsync(
                settings.HostNetns, ["nft", "list", "table", .. HostRules.Table.Split(' ')], "", ct);
        }
        catch (NetworkException)
        {
            return "";
        }
    }

    private static bool SamePeers(NetworkView? before, NetworkView after) =>
        before is not null && before.Self == after.Self && before.DataPort == after.DataPort
        && before.Nodes.Values.SequenceEqual(after.Nodes.Values);

    private void WriteDnsTable(DesiredNetworkState desired)
    {
        var table = DnsTables.Of(
            desired.View, desired.Networks, desired.PreparedTasks.Values.Where(task => !task.HasEnded));
        var text = JsonSerializer.Serialize(table, NameTableJson.Default.DnsTable);
        var path = settings.DnsTableFile;
        if (text == _dnsTable && File.Exists(path))
            return;
        Directory.CreateDirectory(settings.MemoryDirectory);
        File.WriteAllText(path + ".new", text);
        File.SetUnixFileMode(path + ".new", UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.Move(path + ".new", path, overwrite: true);
        _dnsTable = text;
    }

    private async Task RunInRouterAsync(ImmutableArray<string> command, string input, CancellationToken ct)
    {
        if (input.Length > 0)
            await tools.RunAsync(_router.Netns, command, input, ct);
    }

    /// <summary>For removals of things that may already be gone, or still be in use.</summary>
    private async Task<bool> TryRemoveAsync(ImmutableArray<string> command, string input, CancellationToken ct)
    {
        try
        {
            await tools.RunAsync(_router.Netns, command, input, ct);
            return true;
        }
        catch (NetworkException e)
        {
            LogRemovalFailed(logger, e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Information, "Networks are routed in namespace {Netns}")]
    private static partial void LogRouterCreated(ILogger logger, string netns);

    [LoggerMessage(LogLevel.Warning, "Restored an interface of the router, which was down or missing")]
    private static partial void LogRouterRepaired(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "Restored the rules for published ports, which were removed externally")]
    private static partial void LogRulesRestored(ILogger logger);

    [LoggerMessage(LogLevel.Debug, "Network resource is already removed or still in use: {What}")]
    private static partial void LogRemovalFailed(ILogger logger, string what);

    [LoggerMessage(LogLevel.Warning, "Active UDP senders may not reach a newly published port: {Reason}")]
    private static partial void LogUdpResetFailed(ILogger logger, string reason);
}
