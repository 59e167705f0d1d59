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
/// <param name="PreparedTasks">the tasks that were prepared on this node, by ID</param>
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

    private readonly ClientFlows _conntrack = new(tools, netns.Path, settings.ResetDelay, TimeProvider.System);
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

    /// <summary>The last view for which conntrack entries were updated; null until this process has done so.</summary>
    private NetworkView? _conntrackView;
    private LocalPortPlan _hostPorts = LocalPortPlan.Empty;

    /// <summary>A new router, VXLAN device, subnet or policy increments this, so that the slow setup reruns.</summary>
    private volatile int _setupGeneration = 1;

    private volatile int _completedSetupGeneration;

    /// <summary>The inputs from which the router's nftables sets were last written.</summary>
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

    /// <summary>Tasks may join: the router's helper is running, and the host's firewall is open.</summary>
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
            await Policies.FilterAsync(desired, isUnknown: _appliedRouter is null, ct);
            _hostPorts = _hostPorts.Next(desired.Published);
            await RouteAsync(desired, fullCheck, onRouted, ct);
            await PublishAsync(desired, fullCheck, checksDrift, ct);
            await _tunnel.RemoveLegacyAsync(ct);
            await _uplink.ReleaseAsync(ct); // remove old addresses only after the host's rules use the new ones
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
        if (!await _router.IsFreeAsync(ct))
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
        var keepsVxlan = link.CanReuse(observed.VxlanAlias);
        if (observed.VxlanAlias is not null && !keepsVxlan)
        {
            await TryRemoveAsync(Nft, RouterRules.DropWithoutLink, ct); // drops packets meanwhile, so clients retry
            await _router.DeleteVxlanAsync(ct);
        }
        await _tunnel.ApplyAsync(view, address, mtu, devices, ct);
        await EnsureUplinkAsync(observed, devices, ct);
        if (!keepsVxlan)
            await _router.CreateVxlanAsync(link, ct);
        else if (observed.VxlanAlias != $"{link}")
            await _router.SetVxlanMtuAsync(link, ct);
        if (!observed.Exists || !keepsVxlan)
            (_appliedRouter, _setupGeneration) = (null, _setupGeneration + 1); // apply everything again
        if (!observed.Exists)
            LogRouterCreated(logger, _router.Netns);
        else if (!observed.IsUp || string.IsNullOrEmpty(observed.VxlanAlias))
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
        var before = _appliedRouter is null
            ? await _router.ListLeftoversAsync(ct)
            : new RouterLeftovers([], _appliedRouter.Routes);
        // A removed task's address lingers: its node redirects the clients to another task, but their connections keep
        // the old address. The route therefore stays until DrainConnectionsAsync finds it unused.
        var lingeringAddresses = desiredRouter.KeepRoutesToRemovedTasks(before.Routes);
        var change = _appliedRouter is null
            ? RouterChange.FromScratch(before.Chains, before.Routes, desiredRouter)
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
        await ResetStaleUdpFlowsAsync(desired.View, ct);
        await DrainConnectionsAsync(desired, desiredRouter, lingeringAddresses, fullCheck, ct);
    }

    private async Task DeleteObsoleteChainsAsync(CancellationToken ct)
    {
        foreach (var chain in _obsoleteChains.ToArray())
            if (await TryRemoveAsync(Nft, RouterChange.DeleteChain(chain), ct))
                _obsoleteChains.Remove(chain);
    }

    /// <summary>Deletes the UDP conntrack entries of removed published ports and of changed Kubernetes Services
    /// (<c>view.Names</c>). Otherwise a continuous sender would keep reaching the old target.</summary>
    private async Task ResetStaleUdpFlowsAsync(NetworkView view, CancellationToken ct)
    {
        if (ReferenceEquals(_conntrackView?.Names, view.Names)
            && ReferenceEquals(_conntrackView.Services, view.Services))
            return;
        var previous = _conntrackView ?? view;
        var changedKubeServices = previous.Names.Values
            .Where(old => _conntrackView is null || HasTargetChanged(old, view.Names.GetValueOrDefault(old.Id)));
        var changedVips = AddressesOf(changedKubeServices.Select(service => service.Address).OfType<NetworkAddress>());
        // The pods of a Kubernetes workload keep running when it loses a published port.
        var removedPorts = previous.Services.Values
            .SelectMany(old => UdpPorts(old).Except(UdpPorts(view.Services.GetValueOrDefault(old.Id.Value))))
            .ToHashSet();
        if (changedVips.Count == 0 && removedPorts.Count == 0)
            return;
        try
        {
            foreach (var family in Conntrack.Families(settings.HasIpv6))
                await _conntrack.ResetUdpAsync(family, changedVips, removedPorts, ct);
        }
        catch (NetworkException e)
        {
            LogClientsNotMoved(logger, e.Message);
        }
    }

    private static bool HasTargetChanged(RoutedName old, RoutedName? now) =>
        now is null || now.Address != old.Address || !now.Spec.Services.SequenceEqual(old.Spec.Services)
        || !now.Spec.Ports.SequenceEqual(old.Spec.Ports);

    private static IEnumerable<uint> UdpPorts(RoutedService? service) =>
        (service?.Ports ?? []).Where(port => port.Protocol == PortProtocol.Udp).Select(port => port.Published);

    private bool HaveTasksStoppedServing(NetworkView view) =>
        _conntrackView is null || !_conntrackView.Tasks.Values.All(task =>
            view.Tasks.GetValueOrDefault(task.Id.Value) is { } now && (now.IsReady || !task.IsReady));

    /// <summary>Resets the connections to removed tasks and former primaries. For draining tasks, deletes the conntrack
    /// entries of UDP flows and unanswered handshakes, which moves those clients to other tasks.</summary>
    private async Task DrainConnectionsAsync(
        DesiredNetworkState desired, RouterState router, HashSet<IPAddress> lingeringAddresses, bool fullCheck,
        CancellationToken ct)
    {
        var view = desired.View;
        var newPrimaryByVip = PrimaryRoutes.Moved(_conntrackView, view);
        var hasFlowsToEnd = HaveTasksStoppedServing(view) || newPrimaryByVip.Count > 0 || _conntrack.HasPendingResets;
        var mayHaveUnusedRoutes = fullCheck && lingeringAddresses.Count > 0;
        if (!hasFlowsToEnd && !mayHaveUnusedRoutes)
        {
            _conntrackView = view;
            return;
        }
        var draining = AddressesOf(
            view.Tasks.Values.Where(task => !task.IsReady && !task.AwaitsMinReady).SelectMany(task => task.Addresses));
        var assigned = AddressesOf(view.Tasks.Values.SelectMany(task => task.Addresses));
        assigned.UnionWith(AddressesOf(desired.PreparedTasks.Values.SelectMany(task => task.Addresses)));
        var isToRemovedTask = RemovedTaskFilter(desired, assigned, lingeringAddresses);
        var stillLingering = lingeringAddresses.Except(assigned).ToHashSet(); // a new task may have reused an address
        var unusedAddresses = lingeringAddresses.ToHashSet();
        try
        {
            foreach (var family in Conntrack.Families(settings.HasIpv6))
            {
                await _conntrack.MarkFormerPrimaryFlowsAsync(family, newPrimaryByVip, ct);
                var stillConnected = await _conntrack.EndAsync(family, draining, isToRemovedTask, stillLingering, ct);
                unusedAddresses.ExceptWith(stillConnected);
            }
            _conntrackView = view;
        }
        catch (NetworkException e)
        {
            LogClientsNotMoved(logger, e.Message);
        }
        if (unusedAddresses.Count > 0)
            await TryRemoveAsync(["ip", "-force", "-batch", "-"], router.RemoveRoutes(unusedAddresses), ct);
    }

    /// <summary>Matches connections to an address that belonged to a task, and that no current task has.</summary>
    private Func<Flow, bool> RemovedTaskFilter(
        DesiredNetworkState desired, HashSet<IPAddress> assigned, HashSet<IPAddress> lingeringAddresses)
    {
        var onceAssigned = AddressesOf((_conntrackView ?? desired.View).Tasks.Values.SelectMany(t => t.Addresses));
        onceAssigned.UnionWith(lingeringAddresses.Concat(_conntrack.ScheduledServers)); // servers with pending resets
        // A previous daemon may have known other tasks in these subnets.
        var subnets = desired.Networks
            .SelectMany(network => network.ExtraSubnets.Add(network.Subnet).Add(network.Subnet6))
            .Where(text => text.Length > 0).Select(IPNetwork.Parse).ToArray();
        return flow => !assigned.Contains(flow.Server) && (onceAssigned.Contains(flow.Server)
            || subnets.Any(subnet => subnet.Contains(flow.Server)) || IsViaPublishedPort(flow));

        // A published port may lead to a task on a network that this node is not on.
        static bool IsViaPublishedPort(Flow flow) =>
            flow.Mark == RouterRules.ExternalMark && !OverlayAddresses.IsDnatTarget(flow.Server);
    }

    private static HashSet<IPAddress> AddressesOf(IEnumerable<NetworkAddress> addresses) =>
        [.. addresses.SelectMany(RouterState.IpsOf)];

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
        var table = DnsTables.Of(desired.View, desired.Networks, desired.PreparedTasks.Values);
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

    [LoggerMessage(LogLevel.Warning, "Clients may stay connected to tasks that are stopping: {Reason}")]
    private static partial void LogClientsNotMoved(ILogger logger, string reason);
}
