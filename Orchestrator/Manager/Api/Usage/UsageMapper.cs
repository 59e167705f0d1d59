using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Usage;

internal static class UsageMapper
{
    /// <param name="readings">omits tasks whose nodes did not respond</param>
    public static UsageDto ToDto(
        StateSnapshot state, IEnumerable<ServiceTask> tasks, IReadOnlyDictionary<TaskId, TaskStats> readings) =>
        new()
        {
            Nodes = [.. state.Nodes.Values.Select(Capacity)],
            Tasks = [.. tasks.Select(task => Task(state, task, readings.GetValueOrDefault(task.Id)))],
        };

    private static TaskReadingDto Reading(DateTimeOffset at, ContainerStats stats) => new()
    {
        ReadAt = at,
        CpuNanoseconds = stats.CpuNanoseconds,
        MemoryBytes = stats.MemoryBytes,
        Processes = stats.Pids,
        ReadBytes = stats.Disk?.In,
        WrittenBytes = stats.Disk?.Out,
        ReceivedBytes = stats.Network?.In,
        SentBytes = stats.Network?.Out,
    };

    private static NodeCapacityDto Capacity(Node node) => new()
    {
        Id = node.Id.Value,
        Hostname = node.Description.Hostname,
        NanoCpus = node.Description.Resources.NanoCpus,
        MemoryBytes = node.Description.Resources.MemoryBytes,
    };

    private static TaskUsageDto Task(StateSnapshot state, ServiceTask task, TaskStats? reading)
    {
        var spec = state.SpecOf(task);
        var main = ContainerChoice.MainName(state, task);
        return new TaskUsageDto
        {
            Id = task.Id.Value,
            Name = state.NameOf(task),
            Service = spec.Name,
            NodeId = task.NodeId?.Value ?? "",
            Reserved = Amounts(spec.Template.TotalReservations()),
            Limit = Amounts(spec.Template.TotalLimits()),
            Use = reading is null ? null : Reading(reading.ReadAt, reading.Stats),
            Containers = spec.Template.Pod is null && main == PodNames.Main ? null :
            [
                Container(main, spec.Template.Resources, ShareOf(reading, "")),
                .. spec.Template.PodContainers().Where(item => item.Kind == PodContainerKind.Sidecar)
                    .Select(item => Container(item.Name, item.Resources, ShareOf(reading, item.Name))),
            ],
        };
    }

    private static ContainerUsageDto Container(string name, ResourceRequirements? resources, TaskReadingDto? use) =>
        new()
        {
            Name = name, Reserved = Amounts(resources?.Reservations), Limit = Amounts(resources?.Limits), Use = use,
        };

    /// <param name="name">empty for the main container</param>
    private static TaskReadingDto? ShareOf(TaskStats? reading, string name)
    {
        if (reading is { Stats.Containers.IsEmpty: true } && name.Length == 0)
            return Reading(reading.ReadAt, reading.Stats);
        return reading?.Stats.Containers.FirstOrDefault(item => item.Name == name) is { } share
            ? Reading(reading.ReadAt, new ContainerStats(share.CpuNanoseconds, share.MemoryBytes, 0, share.Pids)
            {
                Disk = share.Disk, Network = name.Length == 0 ? reading.Stats.Network : null,
            })
            : null;
    }

    private static AmountsDto Amounts(NodeResources? reserved) =>
        new() { NanoCpus = reserved?.NanoCpus ?? 0, MemoryBytes = reserved?.MemoryBytes ?? 0 };

    private static AmountsDto Amounts(ResourceLimits? limits) =>
        new() { NanoCpus = limits?.NanoCpus ?? 0, MemoryBytes = limits?.MemoryBytes ?? 0 };
}
