using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Usage.Recommending;

namespace Orchestrator.Manager.Api.Usage;

/// <summary>Checks whether a service's eligible nodes have capacity for its tasks with new reservations.</summary>
internal sealed class SizingFit(StateSnapshot state, Service service)
{
    private readonly Node[] _nodes =
    [
        .. state.Nodes.Values.Where(node => node is { IsReady: true, Spec.Availability: Availability.Active }
            && NodeEligibility.RejectionOf(node, service.Spec) is null),
    ];

    /// <summary>The CPU capacity of the smallest node, in nanocores.</summary>
    public long MaxCpuLimit => _nodes.Select(node => node.Description.Resources.NanoCpus).DefaultIfEmpty().Min();

    /// <returns>null if the proposal can be applied</returns>
    public string? BlockerFor(TaskSizing proposed)
    {
        var template = service.Spec.Template;
        if (TaskSizing.HasSidecars(template))
            return "the numbers are sums over the main container and its sidecars; divide them with "
                + "swarmnet service update --container";
        var old = template.TotalReservations() ?? new();
        var next = (template with
        {
            Resources = new()
            {
                Reservations = new() { NanoCpus = proposed.Cpu.Reservation, MemoryBytes = proposed.Memory.Reservation },
            },
        }).TotalReservations()!;
        if (next.NanoCpus <= old.NanoCpus && next.MemoryBytes <= old.MemoryBytes)
            return null;
        var current = state.TasksOf(service.Id).Values.Where(TaskTable.OccupiesNode).ToLookup(
            task => task.NodeId!.Value, task => state.SpecOf(task).Template.TotalReservations() ?? new());
        long[] perNode = [.. _nodes.Select(node => TasksFitting(node, current[node.Id], next))];
        var (fitting, desired) = service.Spec.Mode.IsGlobal
            ? (perNode.LongCount(tasks => tasks > 0), _nodes.Length)
            : (perNode.Sum(), long.CreateSaturating(state.ScaledSpecOf(service).Mode.Concurrency));
        if (fitting == 0)
            return "no node has room for a task with these reservations";
        return fitting < desired
            ? $"the nodes have room for only {fitting} of {desired} tasks with these reservations"
            : null;
    }

    /// <param name="replaced">the reservations of the service's current tasks on the node</param>
    private long TasksFitting(Node node, IEnumerable<NodeResources> replaced, NodeResources task)
    {
        var capacity = Capacities.Of(node.Description, state.Overcommit);
        var used = state.AllocatedOn(node.Id);
        var (cpu, memory) = (capacity.NanoCpus - used.NanoCpus, capacity.MemoryBytes - used.MemoryBytes);
        foreach (var reserved in replaced)
            (cpu, memory) = (cpu + reserved.NanoCpus, memory + reserved.MemoryBytes);
        return Math.Min(Fit(cpu, task.NanoCpus), Fit(memory, task.MemoryBytes));
    }

    private static long Fit(long free, long perTask) =>
        perTask == 0 ? int.MaxValue : Math.Clamp(free / perTask, 0, int.MaxValue);
}
