namespace Orchestrator.Control.Scheduling;

/// <summary>Allocates a node's generic resources and dynamic host ports to a task. A generic resource is either a plain
/// count, or a set of devices, such as GPUs, each of which has its device ID in <c>Unit</c>.</summary>
internal static class NodeAllocator
{
    private const uint FirstEphemeral = 32_768, LastEphemeral = 60_999; // Linux's ephemeral port range

    /// <summary>The host port ranges to pick from. Sorted by end, so ranges with fewer choices go first.</summary>
    /// <param name="assignsPorts">gives an unspecified port the ephemeral range; otherwise the engine picks it</param>
    public static IEnumerable<PortConfig> RangesOf(EndpointSpec endpoint, bool assignsPorts) => endpoint.Ports
        .Where(port => port.Mode == PublishMode.Host)
        .Select(port => assignsPorts && port.Published == 0
            ? port with { Published = FirstEphemeral, PublishedEnd = LastEphemeral }
            : port)
        .Where(port => port.PublishedEnd > port.Published)
        .OrderBy(port => port.PublishedEnd).ThenBy(port => port.Published);

    /// <summary>The free amount of a resource kind. If the node lists devices of that kind, only they count.</summary>
    public static long FreeOf(string kind, NodeResources capacity, NodeAllocation allocated)
    {
        var (hasDevices, free) = (false, 0L);
        foreach (var resource in capacity.Generic)
            if (resource.Kind == kind && IsDevice(resource))
            {
                hasDevices = true;
                free += allocated.HasUnit(resource) ? 0 : 1;
            }
        return hasDevices ? free : TotalOf(kind, capacity) - allocated.Generic.GetValueOrDefault(kind);
    }

    public static long TotalOf(string kind, NodeResources capacity)
    {
        var (devices, counted) = (0L, 0L);
        foreach (var resource in capacity.Generic)
        {
            if (resource.Kind != kind)
                continue;
            if (IsDevice(resource))
                devices++;
            else
                counted = resource.Count > long.MaxValue - counted ? long.MaxValue : counted + resource.Count;
        }
        return devices > 0 ? devices : counted;
    }

    /// <param name="skipped">free ports to skip in each range (wrapping), to avoid those that failed to bind</param>
    /// <param name="shared">the tasks on the node whose network or volumes the task will share</param>
    /// <returns>null if there is nothing to allocate</returns>
    public static TaskAllocation? Choose(
        TaskGroupContext group, Node node, NodeAllocation allocated, int skipped, ImmutableArray<SharedTask> shared)
    {
        var request = group.Request;
        if (request.Generic.IsEmpty && request.PortRanges.IsEmpty && shared.IsEmpty)
            return null;
        var generic = request.Generic.SelectMany(requested => Allocate(requested, node, allocated));
        TryChoosePorts(group, node, allocated, skipped, out var ports);
        return new TaskAllocation { Generic = [.. generic], Ports = ports, Shared = shared };
    }

    /// <summary>Chooses the lowest free port of each range after the skipped ones.</summary>
    public static bool TryChoosePorts(
        TaskGroupContext group, Node node, NodeAllocation allocated, int skipped, out ImmutableArray<PortConfig> ports)
    {
        ports = [];
        foreach (var range in group.Request.PortRanges)
        {
            var free = FreePortsIn(range, group, node, allocated, ports);
            if (!free.Any())
                return false;
            var number = skipped == 0 ? free.First() : free.ElementAt(skipped % free.Count());
            ports = ports.Add(range with { Published = number, PublishedEnd = 0 });
        }
        return true;
    }

    private static IEnumerable<uint> FreePortsIn(
        PortConfig range, TaskGroupContext group, Node node, NodeAllocation allocated, ImmutableArray<PortConfig> taken)
    {
        for (var number = range.Published; number <= range.PublishedEnd; number++)
        {
            var port = HostPort.Of(range with { Published = number });
            if (allocated.IsFree(port) && !group.Request.Ports.Any(port.ClashesWith)
                && !taken.Any(other => HostPort.Of(other).ClashesWith(port))
                && group.Networks.PublisherOf(port) is null && !group.Networks.IsGatewayPort(port, node))
                yield return number;
        }
    }

    private static IEnumerable<GenericResource> Allocate(GenericResource requested, Node node, NodeAllocation allocated)
    {
        var devices = node.Description.Resources.Generic
            .Where(resource => resource.Kind == requested.Kind && IsDevice(resource)).ToArray();
        return devices.Length == 0 ? [requested] : devices.Where(device => !allocated.HasUnit(device))
            .OrderBy(device => device.Unit, StringComparer.Ordinal).Take((int)Math.Min(requested.Count, int.MaxValue));
    }

    private static bool IsDevice(GenericResource resource) => resource.Unit.Length > 0;
}
