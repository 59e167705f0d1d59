using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Policies;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Applies the desired state to the kernel, by calling each part of the configuration in a safe order. The
/// router is the network namespace for overlay traffic. Drift is a change that another program has made.</summary>
/// <remarks>Calls must be serialized, except those to <see cref="Maintenance"/>, <see cref="Proxy"/> and
/// <see cref="Connector"/>, and those that only read a property or check a bandwidth limit.</remarks>
internal sealed class NetworkReconciler : IDisposable
{
    private readonly NodeNetworkSettings _settings;
    private readonly RouterUpdater _routing;
    private readonly NetlinkMonitor _routingChanges;
    private readonly NetlinkMonitor _ruleChanges;
    private readonly RepairSchedule _driftRepairs = new();

    /// <summary>The last state that was fully applied; null at the start, and after a failure or removal.</summary>
    private volatile DesiredNetworkState? _applied;

    private LocalPortPlan _hostPorts = LocalPortPlan.Empty;
    private string _dnsTable = "";

    public NetworkReconciler(NetworkTools tools, NodeNetworkSettings settings, RouterNamespace netns, ILogger logger)
    {
        _settings = settings;
        _routingChanges = NetlinkMonitor.ForRouting(settings.HostNetns);
        _ruleChanges = NetlinkMonitor.ForNftables(settings.HostNetns);
        Router = new Router(tools, settings, netns, logger);
        _routing = new RouterUpdater(tools, settings, Router, logger);
        Devices = new RouterSetup(tools, settings, Router, logger);
        Ports = new PortPublisher(tools, settings, Devices.Uplink, logger);
        Connector = new Connector(tools, netns.Path, Environment.ProcessId);
        Policies = new PolicyEnforcer(tools, netns.Path, logger);
        Proxy = new ProxyReconciler(tools, settings, netns.Path, TimeProvider.System, logger);
        Maintenance = new NetworkMaintenance(tools, settings, Router, Connector, () => _applied);
    }

    internal Router Router { get; }

    internal RouterSetup Devices { get; }

    internal PortPublisher Ports { get; }

    /// <summary>Connects containers to the router with veth pairs.</summary>
    internal Connector Connector { get; }

    internal PolicyEnforcer Policies { get; }

    internal ProxyReconciler Proxy { get; }

    internal NetworkMaintenance Maintenance { get; }

    /// <summary>The redirection to the service mesh's proxy that the router's rules currently implement.</summary>
    internal MeshRedirect Mesh { get; private set; } = MeshRedirect.None;

    /// <summary>TCP resets remain: call <see cref="ApplyAsync"/> after <see cref="ResetSchedule.Interval"/>.</summary>
    internal bool HasPendingResets => _applied is not null && _routing.HasPendingResets;

    /// <param name="fullCheck">set periodically, to also clean up, and to repair drift if there may be any</param>
    /// <param name="onRouted">called as soon as the router has the routes and rules, even if a later part fails</param>
    /// <exception cref="NetworkException">applying failed; the next call starts from scratch</exception>
    internal async Task ApplyAsync(DesiredNetworkState desired, bool fullCheck, Action onRouted, CancellationToken ct)
    {
        try
        {
            var (before, view) = (_applied?.View, desired.View);
            var repairsDrift = fullCheck && MayHaveDrifted(); // a repair starts many processes, so it is often skipped
            if (_routing.IsStateUnknown || repairsDrift || !SamePeers(before, view))
                await EnsureDevicesAsync(view, ct);
            // Network policies come first, so that each allowed caller is in the allow-lists before it has a route.
            await Policies.FilterAsync(desired, _routing.IsStateUnknown, ct);
            _hostPorts = _hostPorts.Next([.. desired.Published.Where(task => !task.Addresses.IsEmpty)]);
            await RouteAsync(desired, fullCheck, onRouted, ct);
            await Ports.ApplyAsync(desired, _hostPorts, fullCheck, repairsDrift, ct);
            await Devices.RemoveReplacedAddressesAsync(ct);
            if (repairsDrift)
                _driftRepairs.Complete(CountKernelNotifications());
            await Policies.ShapeAsync(view, Devices.TaskMtu, ct); // traffic shaping, for bandwidth limits
            if (fullCheck)
                await _routing.DeleteObsoleteChainsAsync(ct);
            var needsMaintenance = HasNewSubnets(before, view) || PolicyEnforcer.HavePoliciesChanged(before, view);
            _applied = desired;
            if (needsMaintenance)
                Maintenance.Invalidate();
        }
        catch
        {
            ForgetAppliedState();
            throw;
        }
    }

    /// <summary>Whether all installed host rules still exist. Read-only.</summary>
    internal async Task<bool> HasRulesAsync(CancellationToken ct) => _applied is not { View: var view }
        || (await Ports.AreRulesIntactAsync(ct) && await Maintenance.Firewall.IsOpenAsync(view, ct));

    internal async Task RemoveAsync(CancellationToken ct)
    {
        var isManagedByOtherDaemon = !await Router.IsFreeAsync(ct);
        if (isManagedByOtherDaemon)
            return;
        ForgetAppliedState();
        Ports.ReleasePorts();
        await Maintenance.StopHelperAsync();
        await Proxy.RemoveAsync(ct);
        await Devices.RemoveAsync(ct);
        await Maintenance.Firewall.CloseAsync(ct);
        await Ports.RemoveForwardingAsync(ct);
        File.Delete(_settings.DnsTableFile);
        DurableFile.DeleteDirectory(_settings.Directory);
    }

    public void Dispose()
    {
        Ports.Dispose();
        Connector.Dispose();
        Proxy.Dispose();
        _routingChanges.Dispose();
        _ruleChanges.Dispose();
    }

    private void ForgetAppliedState()
    {
        _applied = null;
        _routing.Invalidate();
        Ports.Invalidate();
    }

    private async Task EnsureDevicesAsync(NetworkView view, CancellationToken ct)
    {
        var hasNewDevices = await Devices.EnsureAsync(view, ct);
        if (!hasNewDevices)
            return;
        _routing.Invalidate();
        Maintenance.Invalidate();
    }

    private Task RouteAsync(DesiredNetworkState desired, bool fullCheck, Action onRouted, CancellationToken ct)
    {
        var mesh = Proxy.Mesh;
        var state = RouterState.Of(desired.View, desired.Networks, _hostPorts.Ports, _settings.HasIpv6, mesh);
        return _routing.ApplyAsync(desired, state, fullCheck, OnRulesWritten, ct);

        void OnRulesWritten()
        {
            Mesh = mesh;
            onRouted();
            WriteDnsTable(desired);
        }
    }

    private void WriteDnsTable(DesiredNetworkState desired)
    {
        var table = DnsTables.Of(
            desired.View, desired.Networks, desired.PreparedTasks.Values.Where(task => !task.HasEnded));
        var text = JsonSerializer.Serialize(table, NameTableJson.Default.DnsTable);
        var path = _settings.DnsTableFile;
        if (text == _dnsTable && File.Exists(path))
            return;
        Directory.CreateDirectory(_settings.MemoryDirectory);
        File.WriteAllText(path + ".new", text);
        File.SetUnixFileMode(path + ".new", DurableFile.OwnerOnly);
        File.Move(path + ".new", path, overwrite: true);
        _dnsTable = text;
    }

    private bool MayHaveDrifted()
    {
        // During boot, enabling IP forwarding waits for the Docker engine. No event signals the end of that wait.
        var isBooting =
            Environment.TickCount64 < (_settings.EngineBootTime + (3 * _settings.CheckInterval)).TotalMilliseconds;
        var isRepairDue = _driftRepairs.IsDue(CountKernelNotifications());
        return isRepairDue || isBooting || !Router.IsIntact() || !Devices.Uplink.IsConverged();
    }

    /// <returns>the changes to the host's routing and nftables since the last call; null if some were lost</returns>
    private int? CountKernelNotifications() => _routingChanges.Drain() + _ruleChanges.Drain();

    private static bool HasNewSubnets(NetworkView? before, NetworkView after) => after.Networks.Any(network =>
        network.Value.ExtraSubnets.Length > before?.Networks.GetValueOrDefault(network.Key)?.ExtraSubnets.Length);

    private static bool SamePeers(NetworkView? before, NetworkView after) =>
        before is not null && before.Self == after.Self && before.DataPort == after.DataPort
        && before.Nodes.Values.SequenceEqual(after.Nodes.Values);
}
