using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Finds the task addresses whose connections must end or move, by comparing two views of the cluster. A task
/// is removed if only the earlier view lists it. Pure.</summary>
internal sealed class TaskChanges(NetworkView before, DesiredNetworkState desired)
{
    private IEnumerable<RoutedTask> Tasks => desired.View.Tasks.Values;

    private IEnumerable<RoutedTask> Removed =>
        before.Tasks.Values.Where(task => !desired.View.Tasks.ContainsKey(task.Id.Value));

    /// <summary>The addresses of the tasks that this node has set up, whether or not the view lists them.</summary>
    private IEnumerable<IPAddress> PreparedIps => desired.PreparedTasks.Values.SelectMany(task => task.Addresses).Ips();

    internal bool HasRemovedOrUnreadyTasks() => before.Tasks.Values.Any(old =>
        !desired.View.Tasks.TryGetValue(old.Id.Value, out var now) || (old.IsReady && !now.IsReady));

    /// <summary>The addresses that still belong to a task, but get no new connections.</summary>
    internal HashSet<IPAddress> DrainingIps()
    {
        var unready = IpsOf(Tasks.Where(task => !task.IsReady && !task.AwaitsMinReady));
        // A local task that has ended keeps its address here for a while, but is no longer in the view.
        var endedLocally = IpsOf(Removed).Intersect(PreparedIps);
        return [.. unready, .. endedLocally];
    }

    internal HashSet<IPAddress> AssignedIps() => [.. IpsOf(Tasks), .. PreparedIps];

    /// <summary>The addresses of the removed tasks whose service published a UDP port.</summary>
    internal HashSet<IPAddress> RemovedUdpServerIps() =>
        [.. IpsOf(Removed.Where(task => UdpPorts(before.Services.GetValueOrDefault(task.Service.Value ?? "")).Any()))];

    /// <summary>Matches the connections whose server is, or once was, a task.</summary>
    /// <param name="formerIps">addresses of tasks that were removed before the earlier view</param>
    internal Func<Flow, bool> ToAnyTaskFilter(IEnumerable<IPAddress> formerIps)
    {
        HashSet<IPAddress> knownIps = [.. IpsOf(before.Tasks.Values), .. formerIps];
        // A previous daemon may have known other tasks in these subnets.
        var subnets = desired.Networks
            .SelectMany(network => network.ExtraSubnets.Add(network.Subnet).Add(network.Subnet6))
            .Where(text => text.Length > 0).Select(IPNetwork.Parse).ToArray();
        return flow => knownIps.Contains(flow.Server) || subnets.Any(subnet => subnet.Contains(flow.Server))
            || IsViaPublishedPort(flow);
    }

    internal static IEnumerable<uint> UdpPorts(RoutedService? service) =>
        (service?.Ports ?? []).Where(port => port.Protocol == PortProtocol.Udp).Select(port => port.Published);

    /// <summary>A published port may lead to a task on a network that this node is not on.</summary>
    private static bool IsViaPublishedPort(Flow flow) =>
        flow.Mark == RouterRules.ViaThisNodeMark && !OverlayAddresses.IsDnatTarget(flow.Server);

    private static IEnumerable<IPAddress> IpsOf(IEnumerable<RoutedTask> tasks) =>
        tasks.SelectMany(task => task.Addresses).Ips();
}
