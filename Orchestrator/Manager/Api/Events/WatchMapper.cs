using Orchestrator.Control;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Events;

/// <summary>Builds watch messages: a full snapshot, then the difference for each later state. Pure.</summary>
internal static class WatchMapper
{
    public static WatchDto Snapshot(StateSnapshot state, NodeMapper nodes, Caller caller, DateTimeOffset now) => new()
    {
        Index = state.Index,
        Whole = true,
        Nodes = [.. state.Nodes.Values.Select(nodes.ToDto)],
        Services = [.. state.Services.Values.Select(service => Service(state, service, caller, now))],
        Tasks = [.. Rows(state, state.Tasks.Values)],
        Reserved = [.. state.Nodes.Values.Select(node => Reserved(state, node.Id))],
    };

    /// <param name="keys">the keys of all objects that may have changed</param>
    /// <param name="allNodes">sends every node, because manager status can change while no node record does</param>
    public static WatchDto Between(
        StateSnapshot before, StateSnapshot state, IReadOnlyCollection<ChangedKey> keys, NodeMapper nodes,
        bool allNodes, Caller caller, DateTimeOffset now)
    {
        ServiceTask[] tasks = [.. Found(keys, Table.Tasks, state.Tasks.GetValueOrDefault)];
        Node[] changed = [.. Found(keys, Table.Nodes, state.Nodes.GetValueOrDefault)];
        // A service's status counts its tasks, excluding those on lost nodes.
        var services = keys.Where(key => key.Table is Table.Services or Table.Autoscalers)
            .Select(key => new ServiceId(key.Key))
            .Concat(tasks.Select(task => task.ServiceId))
            .Concat(Found(keys, Table.Tasks, before.Tasks.GetValueOrDefault).Select(task => task.ServiceId))
            .Concat(changed.SelectMany(node => state.TasksOn(node.Id).Values).Select(task => task.ServiceId))
            .Distinct().Select(state.Service).OfType<Service>().ToArray();
        // A database's primary loses that role, with no change to its task, if another is promoted or its node is lost.
        var primaries = services.Where(service => ServiceOptions.Primary.Read(service.Spec.Labels) is not null)
            .SelectMany(service => state.TasksOf(service.Id).Values).Where(task => task.Status.IsPrimary);
        return new WatchDto
        {
            Index = state.Index,
            Nodes = Wire.ListOrNull([.. allNodes ? state.Nodes.Values : changed], nodes.ToDto),
            Services = Wire.ListOrNull([.. services], service => Service(state, service, caller, now)),
            Tasks = Wire.OrNull([.. Rows(state, tasks.UnionBy(primaries, task => task.Id))]),
            Reserved = Wire.ListOrNull(
                [.. state.Nodes.Values.Where(node => state.AllocatedOn(node.Id) != before.AllocatedOn(node.Id))],
                node => Reserved(state, node.Id)),
            Gone = Wire.OrNull([.. keys.Select(key => Removed(state, key)).OfType<string>()]),
            Lists = Wire.OrNull([.. keys.Select(key => ListOf(key.Table)).OfType<string>().Distinct()]),
        };
    }

    private static IEnumerable<T> Found<T>(
        IReadOnlyCollection<ChangedKey> keys, Table table, Func<string, T?> find)
        where T : class => keys.Where(key => key.Table == table).Select(key => find(key.Key)).OfType<T>();

    private static string? Removed(StateSnapshot state, ChangedKey key) => key.Table switch
    {
        Table.Nodes when !state.Nodes.ContainsKey(key.Key) => $"nodes/{key.Key}",
        Table.Services when !state.Services.ContainsKey(key.Key) => $"services/{key.Key}",
        Table.Tasks when !state.Tasks.ContainsKey(key.Key) => $"tasks/{key.Key}",
        _ => null,
    };

    /// <summary>For these kinds, a message reports only that the list changed: they are large or rarely used.</summary>
    private static string? ListOf(Table table) => table switch
    {
        Table.Networks => "network",
        Table.Secrets => "secret",
        Table.Configs => "config",
        _ => null,
    };

    private static ServiceDto Service(StateSnapshot state, Service service, Caller caller, DateTimeOffset now)
    {
        var dto = ServiceMapper.ToDto(state, service, caller, now);
        dto.ServiceStatus = ServiceMapper.Status(state, service);
        // The stream sends only changes of the state, so it could not report a confirmation.
        dto.Rollout = DeploymentMapper.RolloutOf(state, service, now, NodeReports.Assumed);
        dto.TemplateRevision = service.TemplateRevision;
        return dto;
    }

    private static IEnumerable<TaskRowDto> Rows(StateSnapshot state, IEnumerable<ServiceTask> tasks)
    {
        var mapper = new TaskMapper(state);
        return tasks.Select(task => new TaskRowDto
        {
            Id = task.Id.Value,
            ServiceId = task.ServiceId.Value,
            Name = state.NameOf(task),
            NodeId = (task.NodeId ?? task.PinnedNode)?.Value,
            State = task.Status.CurrentState.Name(),
            Desired = task.Desired.Name(),
            Since = task.Status.Timestamp,
            Message = Wire.OrNull(task.Status.Notice) ?? Wire.OrNull(task.Status.Message),
            Error = Wire.OrNull(mapper.Problem(task)),
            CrashLoop = mapper.IsInCrashLoop(task) ? true : null,
            ExitCode = task.Status.Container?.ExitCode,
            Revision = task.Revision,
            Primary = mapper.IsPrimary(task),
        });
    }

    private static ReservedDto Reserved(StateSnapshot state, NodeId node)
    {
        var usage = state.AllocatedOn(node);
        return new ReservedDto
        {
            NodeId = node.Value, NanoCpus = usage.NanoCpus, MemoryBytes = usage.MemoryBytes, Tasks = usage.Tasks,
        };
    }
}
