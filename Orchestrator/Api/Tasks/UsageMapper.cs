using Orchestrator.Api.Contracts;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Tasks;

internal static class UsageMapper
{
    /// <param name="readings">of those tasks whose nodes have told</param>
    public static UsageDto Write(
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
        var resources = spec.Template.Resources;
        return new TaskUsageDto
        {
            Id = task.Id.Value,
            Name = state.NameOf(task),
            Service = spec.Name,
            NodeId = task.NodeId?.Value ?? "",
            Reserved = new AmountsDto
            {
                NanoCpus = resources?.Reservations?.NanoCpus ?? 0,
                MemoryBytes = resources?.Reservations?.MemoryBytes ?? 0,
            },
            Limit = new AmountsDto
            {
                NanoCpus = resources?.Limits?.NanoCpus ?? 0, MemoryBytes = resources?.Limits?.MemoryBytes ?? 0,
            },
            Use = reading is null ? null : Reading(reading.ReadAt, reading.Stats),
        };
    }
}
