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

    /// <summary>Only logs a failure. If connections to tasks could not be ended, the next call retries that.</summary>
    /// <param name="stillRouted">addresses of removed tasks whose routes were kept. A removed task's node may have
    /// redirected a late connection to another task, and that connection still uses the removed task's address.</param>
    /// <param name="fullCheck">this is the periodic check, which also finds out whether those routes are in use</param>
    /// <returns>the addresses whose routes can now be removed</returns>
    internal async Task<HashSet<IPAddress>> UpdateAsync(
        DesiredNetworkState desired, HashSet<IPAddress> stillRouted, bool fullCheck, CancellationToken ct)
    {
        var view = desired.View;
        await ResetStaleUdpFlowsAsync(view, ct);

        var changes = new TaskChanges(_lastView ?? view, desired);
        var newPrimaryByVip = PrimaryRoutes.Moved(_lastView, view); // databases that have a new primary replica
        var mayHaveFlowsToEnd = _lastView is null || changes.HasRemovedOrUnreadyTasks() || newPrimaryByVip.Count > 0
            || _flows.HasPendingResets;
        var mayHaveUnusedRoutes = fullCheck && stillRouted.Count > 0;
        try
        {
            var unusedAddresses = mayHaveFlowsToEnd || mayHaveUnusedRoutes
                ? await EndFlowsAsync(changes, newPrimaryByVip, stillRouted, ct)
                : [];
            _lastView = view;
            return unusedAddresses;
        }
        catch (NetworkException e)
        {
            LogClientsNotMoved(logger, e.Message);
            return []; // connections may still use them
        }
    }

    /// <summary>Resets the connections to removed tasks and former primaries. Moves the clients of draining tasks to
    /// other tasks, where that is safe. A redirected connection that still works stays open.</summary>
    /// <returns>the addresses in <paramref name="stillRouted"/> that no connection uses</returns>
    private async Task<HashSet<IPAddress>> EndFlowsAsync(
        TaskChanges changes, Dictionary<IPAddress, IPAddress> newPrimaryByVip, HashSet<IPAddress> stillRouted,
        CancellationToken ct)
    {
        var draining = changes.DrainingIps();
        var assigned = changes.AssignedIps();
        var removedEarlier = stillRouted.Concat(_flows.ServersBeingReset); // the last view no longer lists these tasks
        var isToPastOrPresentTask = changes.ToAnyTaskFilter(removedEarlier);
        var redirected = stillRouted.Except(assigned).ToHashSet(); // a new task may have reused an address
        var removedUdpServers = changes.RemovedUdpServerIps();
        var unusedAddresses = stillRouted.ToHashSet();
        foreach (var family in Conntrack.Families(settings.HasIpv6))
        {
            await _flows.MarkFormerPrimaryFlowsAsync(family, newPrimaryByVip, ct);
            var stillConnected = await _flows.EndAsync(family, draining, IsToRemovedTask, redirected, ct);
            unusedAddresses.ExceptWith(stillConnected);
            if (removedUdpServers.Count > 0) // their outbound flows would keep peers from reaching the new tasks
                await _flows.EndOutboundUdpAsync(family, removedUdpServers, ct);
        }
        return unusedAddresses;

        bool IsToRemovedTask(Flow flow) => !assigned.Contains(flow.Server) && isToPastOrPresentTask(flow);
    }

    /// <summary>Deletes the UDP flows to removed published ports and to changed Kubernetes Services.</summary>
    private async Task ResetStaleUdpFlowsAsync(NetworkView view, CancellationToken ct)
    {
        var kubeServices = view.Names; // a RoutedName is a Kubernetes Service
        if (ReferenceEquals(_lastView?.Names, kubeServices) && ReferenceEquals(_lastView.Services, view.Services))
            return;
        var changedKubeServices = _lastView is null
            ? kubeServices.Values // any of them may have changed while no daemon ran
            : _lastView.Names.Values.Where(old => HasTargetChanged(old, kubeServices.GetValueOrDefault(old.Id)));
        var changedVips = changedKubeServices.SelectMany(service => service.Address?.Ips() ?? []).ToHashSet();
        // The pods of a Kubernetes workload keep running when it loses a published port.
        var removedPorts = (_lastView ?? view).Services.Values.SelectMany(RemovedUdpPorts).ToHashSet();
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

        IEnumerable<uint> RemovedUdpPorts(RoutedService old) =>
            TaskChanges.UdpPorts(old).Except(TaskChanges.UdpPorts(view.Services.GetValueOrDefault(old.Id.Value)));
    }

    private static bool HasTargetChanged(RoutedName old, RoutedName? now) =>
        now is null || now.Address != old.Address || !now.Spec.Services.SequenceEqual(old.Spec.Services)
        || !now.Spec.Ports.SequenceEqual(old.Spec.Ports);

    [LoggerMessage(LogLevel.Warning, "Clients may stay connected to tasks that are stopping: {Reason}")]
    private static partial void LogClientsNotMoved(ILogger logger, string reason);
}
