using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Primitives.Firewalls;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>This host's data plane, like kube-proxy plus a CNI plugin. It programs the kernel from the agent's tasks
/// and from a <see cref="NetworkView"/>, its cache of the cluster's network state. The configuration keeps working
/// while the daemon is down. Overlay traffic passes through a router, which is a separate network namespace.</summary>
/// <remarks>This class records requests in <see cref="NetworkInputs"/>. Loops do the work: first
/// <see cref="NetworkApplyLoop"/>, then <see cref="NetworkProxyLoop"/> and <see cref="NetworkMaintenanceLoop"/>.
/// Two more watch the host's firewall, and check which other nodes are reachable.</remarks>
public sealed class NodeNetwork : INodeNetwork, IDisposable
{
    private static readonly TimeSpan KeyTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeNetworkSettings _settings;
    private readonly TimeProvider _time;
    private readonly NetworkContext _context;
    private readonly NetworkApplyLoop _applyLoop;
    private readonly NetworkProxyLoop _proxyLoop;
    private readonly NetworkMaintenanceLoop _maintenanceLoop;
    private readonly ActivationWatch _activationRequests; // services that the proxy wants scaled up from zero
    private readonly ClientNamespaces _dnsClients; // the network namespace of each task that uses the DNS helper

    public NodeNetwork(NodeNetworkSettings settings, TimeProvider time, ILoggerFactory loggers)
    {
        (_settings, _time) = (settings, time);
        var logger = loggers.For("Networking.NodeNetwork");
        _context = new NetworkContext(settings, time, logger, () => Changed());
        _activationRequests = new(new ProxyControl(settings.ProxyDirectory, time), time, () => Changed());
        _proxyLoop = new NetworkProxyLoop(_context, _activationRequests, time);
        _maintenanceLoop = new NetworkMaintenanceLoop(_context, time, logger);
        _applyLoop = new NetworkApplyLoop(_context, _proxyLoop, _maintenanceLoop, time, logger);
        _dnsClients = new ClientNamespaces(settings.DnsTableFile);
    }

    public NodeNetworking Description => _context.Status;

    public ulong Applied => _context.Inputs.Acknowledged;

    public Action Changed { get; set; } = static () => { };

    private DesiredNetworkState Desired => _context.Inputs.Desired;

    public void Receive(NetworkUpdate update)
    {
        _context.Inputs.Receive(update);
        _context.RequestApply(_activationRequests.IsUrgent);
    }

    public void OnSessionLost()
    {
        if (_context.Inputs.RecordLostSession())
            _context.RequestApply();
    }

    public ImmutableArray<ServiceId> TakeActivationRequests() => _activationRequests.Take();

    public Task LeaveLoadBalancersAsync(CancellationToken ct) =>
        _context.Reconciler?.Proxy.LeaveLoadBalancersAsync(ct) ?? Task.CompletedTask;

    /// <summary>Stops the proxy's listeners, and waits for the requests that it has accepted.</summary>
    /// <returns>the number of connections that are still open after the timeout</returns>
    public Task<int> CloseProxyAsync(TimeSpan timeout, CancellationToken ct) =>
        _context.Reconciler?.Proxy.CloseAsync(timeout, ct) ?? Task.FromResult(0);

    /// <summary>Undoes <see cref="LeaveLoadBalancersAsync"/> and <see cref="CloseProxyAsync"/>.</summary>
    public void ReopenProxy()
    {
        _context.Reconciler?.Proxy.Reopen();
        _context.RequestApply();
    }

    public RequiredPorts ReadRequiredPorts()
    {
        var view = Desired.View;
        return new RequiredPorts(AddressesOf(view.Nodes.Values.Where(node => node.Number != view.Self)), view.DataPort)
        {
            UnencryptedPeers = DataTransport.Encrypts(view) ? AddressesOf(DataTransport.PlainPeers(view)) : [],
        };

        static IPAddress[] AddressesOf(IEnumerable<RoutedNode> nodes) =>
            [.. nodes.Where(node => IPAddress.IsValid(node.Address)).Select(node => IPAddress.Parse(node.Address))];
    }

    public RoutedNetwork? Find(NetworkId id) => Desired.View.Networks.GetValueOrDefault(id.Value);

    public void Publish(ImmutableArray<PublishedTask> tasks) => Update(state => state with { Published = tasks });

    public async Task WaitForPortRulesAsync(TaskId task, CancellationToken ct)
    {
        if (!Desired.Published.Any(published => published.Task == task && published.Addresses.IsEmpty))
            return;
        var waiting = _context.Inputs.WaitForPortRules(task);
        _context.RequestApply(isUrgent: true);
        try
        {
            await waiting.Done.Task.WaitAsync(ct);
        }
        catch (NetworkException) when (Description.InputFilters.IsEmpty)
        {
            // No firewall is known to close a port, and the task needs nothing else from the networks.
        }
        finally
        {
            _context.Inputs.StopWaiting(waiting);
        }
    }

    /// <summary>Runs until cancelled. The network configuration stays in place afterwards.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task[] loops =
        [
            _applyLoop.RunAsync(stop.Token), _proxyLoop.RunAsync(stop.Token), _maintenanceLoop.RunAsync(stop.Token),
            _maintenanceLoop.WatchFirewallAsync(stop.Token), ProbeLoopAsync(stop.Token),
        ];
        await Task.WhenAny(loops);
        await stop.CancelAsync();
        // The proxy loop starts activation watches, so it must end before they are listed. The second wait rethrows.
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll([.. loops, _activationRequests.WaitForEndAsync()]);
    }

    /// <summary>Waits until <see cref="RunAsync"/> has put this host's WireGuard key into <see cref="Description"/>. A
    /// session opened earlier would report no key, and the node would be cut off until the next report.</summary>
    public async Task WaitForKeyAsync(CancellationToken ct)
    {
        var tunnel = new Tunnel(_context.Tools, _settings);
        if (tunnel.HasKey || await tunnel.HasWireGuardAsync(ct))
            await _applyLoop.KeyChecked.WaitAsync(KeyTimeout, _time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ct.ThrowIfCancellationRequested();
    }

    /// <summary>Tests what this host supports, before it is a node. Changes nothing.</summary>
    public async Task<JoiningNetwork> ProbeForJoinAsync(CancellationToken ct) => new()
    {
        HasNetworks = (await NetworkSupport.CheckAsync(_context.Tools, _settings.HasIpv6, ct)).Length == 0,
        HasWireGuard = await new Tunnel(_context.Tools, _settings).HasWireGuardAsync(ct),
        AllowsPlainOverlay = _settings.AllowsPlainOverlay,
    };

    public async Task<PreparedNetworks> PrepareAsync(TaskNetworks task, CancellationToken ct)
    {
        if (task.Networks.All(network => network.Network.EngineDriver.Length > 0)) // Docker manages all of them
            return new PreparedNetworks([.. task.Networks.Select(_ => "")], "");
        if (Description.Error is { Length: > 0 } error)
            throw new NetworkException(error);
        var waiting = _context.Inputs.Prepare(task);
        _context.RequestApply(isUrgent: true);
        try
        {
            var mtu = await waiting.Done.Task.WaitAsync(ct);
            _context.Reconciler?.Policies.RequireLimits(task.Task); // throws if its bandwidth limit is not in force
            return new PreparedNetworks(TaskAttachments.Of(task, mtu, _settings.HasIpv6), WriteResolvConf(task));
        }
        finally
        {
            _context.Inputs.StopWaiting(waiting);
        }
    }

    public async Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct)
    {
        var connector = _context.Reconciler?.Connector ?? await FindConnectorAsync(ct);
        ImmutableArray<Attachment> joins =
        [
            .. attachments.Where(text => text.Length > 0).Select(text => Attachment.Parse(text)
                ?? throw new NetworkException($"'{text}' is not a valid network attachment")),
        ];
        await connector.JoinAsync(task, pid, joins, ct);
        // Queries for a task's own name servers are forwarded from its namespace. An unlisted task may have some.
        var usesHostNameServers = Desired.View.Tasks.GetValueOrDefault(task.Value) is { Nameservers.IsEmpty: true };
        if (!usesHostNameServers && joins.FirstOrDefault(join => join.HasDefaultRoute) is { } main)
            WrapDiskErrors(() => _dnsClients.Add(task.Value, main.Address, pid));
    }

    public void MarkEnded(TaskId task) => Update(state => state.PreparedTasks.TryGetValue(task, out var prepared)
        ? state with { PreparedTasks = state.PreparedTasks.SetItem(task, prepared with { HasEnded = true }) }
        : state);

    public async Task ReleaseAsync(TaskId task, CancellationToken ct)
    {
        Update(state => state with { PreparedTasks = state.PreparedTasks.Remove(task) });
        WrapDiskErrors(() =>
        {
            var resolver = ResolvConfPath(task);
            foreach (var file in new[] { resolver, RuntimeTask.HostsFileBeside(resolver) }.Where(File.Exists))
                File.Delete(file);
            _dnsClients.Remove(task.Value);
        });
        if (_context.Reconciler is { } reconciler)
            await reconciler.Connector.LeaveAsync(task, ct);
    }

    public Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) => _context.Reconciler is { } reconciler
        ? reconciler.Connector.EndpointsAsync(ct)
        : throw new NetworkException("the networks of this host are not ready yet");

    /// <summary>Removes all network configuration, when the host leaves the cluster.</summary>
    public async Task RemoveAsync(CancellationToken ct)
    {
        using var applyPermit = await _applyLoop.Lock.AcquireAsync(ct);
        _context.IsRemoved = true;
        using var maintenancePermit = await _maintenanceLoop.Lock.AcquireAsync(ct);
        if (!Environment.IsPrivilegedProcess || !ProgramFiles.Missing(ProgramFiles.Has).IsEmpty)
            return;
        var reconciler = await _context.EnsureReconcilerAsync(ct);
        await reconciler.RemoveAsync(ct);
        WrapDiskErrors(_dnsClients.Clear);
    }

    /// <summary>Diagnoses the tasks' connectivity. Read-only.</summary>
    /// <returns>null where no networks are used</returns>
    /// <exception cref="NetworkException">the checks cannot run on this host</exception>
    public async Task<NetworkDiagnostics?> DiagnoseAsync(CancellationToken ct)
    {
        if (Desired is not { NeedsRouter: true, View: var view })
            return null;
        if (Description.Error.Length > 0 || _context.Reconciler is not { } reconciler)
            return new NetworkDiagnostics { Error = Description.Error };
        bool hasRules;
        using (await _applyLoop.Lock.AcquireAsync(ct))
            hasRules = await reconciler.HasRulesAsync(ct);
        return new NetworkDiagnostics
        {
            LacksRules = !hasRules,
            FilteredPorts = reconciler.Ports.Filtered,
            InputFilters = Description.InputFilters,
            BandwidthError = reconciler.Policies.BandwidthError,
            DataPort = view.DataPort,
            DeviceMtu = reconciler.Devices.DeviceMtu,
            TaskMtu = reconciler.Devices.TaskMtu,
            PeerPaths = await new ConnectivityCheck(_context.Tools, _settings, reconciler.Router.Netns, _time)
                .RunAsync(view, reconciler.Devices.TaskMtu, ct),
        };
    }

    public void Dispose()
    {
        _context.Reconciler?.Dispose();
        _applyLoop.Dispose();
        _maintenanceLoop.Dispose();
    }

    private void Update(Func<DesiredNetworkState, DesiredNetworkState> change)
    {
        if (_context.Inputs.Update(change))
            _context.RequestApply();
    }

    /// <summary>Uses the router of an earlier daemon: a task may resume before any manager is reached.</summary>
    private async Task<Connector> FindConnectorAsync(CancellationToken ct)
    {
        var router = await RouterNamespace.FindAsync(_context.Tools, _settings.HostNetns, ct);
        return File.Exists(router.Path)
            ? new Connector(_context.Tools, router.Path, Environment.ProcessId)
            : throw new NetworkException("the networks of this host are not ready yet");
    }

    private async Task ProbeLoopAsync(CancellationToken ct)
    {
        var monitor = new PeerMonitor();
        while (true)
        {
            await Task.Delay(monitor.NextDelay, _time, ct);
            var desired = Desired;
            ImmutableArray<int> unreachable = [];
            try
            {
                if (!_context.IsRemoved && desired.NeedsRouter && _context.Reconciler is { } reconciler)
                    unreachable = await monitor.ProbeAsync(reconciler.Router.Netns, desired.View, _time, ct);
            }
            catch (NetworkException)
            {
                // The other loops report and repair a broken router.
            }
            _context.UpdateStatus(before => before.UnreachablePeers.SequenceEqual(unreachable)
                ? before
                : before with { UnreachablePeers = unreachable });
        }
    }

    private string WriteResolvConf(TaskNetworks task)
    {
        var text = task.IsStandalone ? "" : TaskAttachments.ResolverText(task, HostDns.Load(_settings));
        if (text.Length == 0)
            return "";
        var path = ResolvConfPath(task.Task);
        WrapDiskErrors(() =>
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, text);

            // Every user of the container reads it.
            File.SetUnixFileMode(path, DurableFile.OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        });
        return path;
    }

    private static void WrapDiskErrors(Action action) =>
        FileErrors.OrThrow(action, e => new NetworkException(e.Message, e));

    private string ResolvConfPath(TaskId task) => Path.Combine(_settings.Directory, "resolv", task.Value);
}
