using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Updates the conntrack entries (flows) in the router, the network namespace for overlay traffic, after its
/// rules have changed. Otherwise existing connections would keep going to their old task, the flow's server.</summary>
internal sealed partial class ConntrackUpdater(
    NetworkTools tools, NodeNetworkSettings settings, string netns, ILogger logger)
{
    private readonly ClientFlows _flows = new(tools, netns, settings.ResetDelay, TimeProvider.System);

    /// <summary>The last cluster state for which entries were updated; null until this process has done so.</summary>
    private NetworkView? _lastView;

    internal bool HasPendingResets => _flows.HasPendingResets;

    /// <summary>Deletes the UDP flows to removed published ports and to changed Kubernetes Services.</summary>
    internal async Task ResetStaleUdpFlowsAsync(NetworkView view, CancellationToken ct)
    {
        var kubeServices = view.Names;
        if (ReferenceEquals(_lastView?.Names, kubeServices) && ReferenceEquals(_lastView.Services, view.Services))
            return;
        var previous = _lastView ?? view;
        var changedKubeServices = previous.Names.Values
            .Where(old => _lastView is null || HasTargetChanged(old, kubeServices.GetValueOrDefault(old.Id)));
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
                await _flows.ResetUdpAsync(family, changedVips, removedPorts, ct);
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
        _lastView is null || !_lastView.Tasks.Values.All(task =>
            view.Tasks.GetValueOrDefault(task.Id.Value) is { } now && (now.IsReady || !task.IsReady));

    /// <summary>Resets the connections to removed tasks and former primaries. For draining tasks, deletes the conntrack
    /// entries of UDP flows and unanswered handshakes, which moves those clients to other tasks.</summary>
    /// <param name="keptAddresses">addresses of removed tasks that still have a route. Such a task's node may have
    /// redirected its clients to another task, and those connections still use the old address.</param>
    /// <returns>the kept addresses whose routes can now be removed</returns>
    internal async Task<IReadOnlyCollection<IPAddress>> DrainConnectionsAsync(
        DesiredNetworkState desired, HashSet<IPAddress> keptAddresses, bool fullCheck, CancellationToken ct)
    {
        var view = desired.View;
        var newPrimaryByVip = PrimaryRoutes.Moved(_lastView, view);
        var hasFlowsToEnd = HaveTasksStoppedServing(view) || newPrimaryByVip.Count > 0 || _flows.HasPendingResets;
        var mayHaveUnusedRoutes = fullCheck && keptAddresses.Count > 0;
        if (!hasFlowsToEnd && !mayHaveUnusedRoutes)
        {
            _lastView = view;
            return [];
        }
        var draining = AddressesOf(
            view.Tasks.Values.Where(task => !task.IsReady && !task.AwaitsMinReady).SelectMany(task => task.Addresses));
        // A local task that has ended keeps its address here for a while, but is no longer in the view.
        draining.UnionWith(AddressesOf((_lastView ?? view).Tasks.Values
            .Where(old => !view.Tasks.ContainsKey(old.Id.Value)).SelectMany(old => old.Addresses))
            .Intersect(AddressesOf(desired.PreparedTasks.Values.SelectMany(task => task.Addresses))));
        var assigned = AddressesOfCurrentTasks(desired);
        var isToRemovedTask = RemovedTaskFilter(desired, assigned, keptAddresses);
        var redirected = keptAddresses.Except(assigned).ToHashSet(); // a new task may have reused an address
        var unusedAddresses = keptAddresses.ToHashSet();
        var removedUdpServers = AddressesOf((_lastView ?? view).Tasks.Values
            .Where(old => !view.Tasks.ContainsKey(old.Id.Value))
            .Where(old => UdpPorts(_lastView!.Services.GetValueOrDefault(old.Service.Value ?? "")).Any())
            .SelectMany(old => old.Addresses));
        try
        {
            foreach (var family in Conntrack.Families(settings.HasIpv6))
            {
                await _flows.MarkFormerPrimaryFlowsAsync(family, newPrimaryByVip, ct);
                var stillConnected = await _flows.EndAsync(family, draining, isToRemovedTask, redirected, ct);
                unusedAddresses.ExceptWith(stillConnected);
                if (removedUdpServers.Count > 0)
                    await _flows.EndOutboundUdpAsync(family, removedUdpServers, ct);
            }
            _lastView = view;
        }
        catch (NetworkException e)
        {
            LogClientsNotMoved(logger, e.Message);
            return []; // connections may still use them
        }
        return unusedAddresses;
    }

    private static HashSet<IPAddress> AddressesOfCurrentTasks(DesiredNetworkState desired) => AddressesOf(
        desired.View.Tasks.Values.SelectMany(task => task.Addresses)
            .Concat(desired.PreparedTasks.Values.SelectMany(task => task.Addresses)));

    /// <summary>Matches connections to an address that belonged to a task, and that no current task has.</summary>
    private Func<Flow, bool> RemovedTaskFilter(
        DesiredNetworkState desired, HashSet<IPAddress> assigned, HashSet<IPAddress> keptAddresses)
    {
        var onceAssigned = AddressesOf((_lastView ?? desired.View).Tasks.Values.SelectMany(t => t.Addresses));
        onceAssigned.UnionWith(keptAddresses.Concat(_flows.ScheduledServers)); // servers with pending resets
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

    [LoggerMessage(LogLevel.Warning, "Clients may stay connected to tasks that are stopping: {Reason}")]
    private static partial void LogClientsNotMoved(ILogger logger, string reason);
}
