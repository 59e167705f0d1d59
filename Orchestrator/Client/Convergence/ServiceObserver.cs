using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Convergence;

internal sealed class ServiceObserver(Invocation cli)
{
    private const int PollsBetweenNodeLists = 5;

    /// <summary>Excludes the task history, which may be long.</summary>
    private static readonly KeyValuePair<string, string>[] ActiveFilters =
        [new("desired-state", "ready"), new("desired-state", "running"), new("desired-state", "remove")];

    private IReadOnlyList<NodeDto> _nodes = [];
    private int _polls;

    /// <summary>Learns which services have exited.</summary>
    public ComposeHint? Hint { get; init; }

    public async Task<ServiceSnapshot> ReadAsync(string id, CancellationToken ct)
    {
        var service = await cli.Api.GetServiceWithRolloutAsync(id, ct);
        var tasks = await ReadTasksAsync(new("service", service.Id), ct);
        return Observe(service, tasks.Current, tasks.Outdated);
    }

    public async Task<IReadOnlyList<ServiceSnapshot>> ReadAllAsync(
        KeyValuePair<string, string> labelFilter, CancellationToken ct)
    {
        var services = await cli.Api.ListServicesWithRolloutsAsync(FilterSyntax.ToJson([labelFilter]), ct);
        var tasks = await ReadTasksAsync(labelFilter, ct);
        var current = tasks.Current.ToLookup(task => task.ServiceId);
        var outdated = tasks.Outdated.ToLookup(task => task.ServiceId);
        return [.. services.Select(service => Observe(service, [.. current[service.Id]], outdated[service.Id]))];
    }

    private async Task<(IReadOnlyList<TaskDto> Current, IReadOnlyList<TaskDto> Outdated)> ReadTasksAsync(
        KeyValuePair<string, string> filter, CancellationToken ct)
    {
        // Read the outdated tasks first. In the other order, both a task and its replacement could be missed.
        var outdated = await cli.Api.ListTasksAsync([filter, new("_up-to-date", "false"), .. ActiveFilters], ct);
        var current = await cli.Api.ListTasksAsync([filter, new("_up-to-date", "true")], ct);
        if (_polls % PollsBetweenNodeLists == 0)
            _nodes = await cli.Api.ListNodesAsync(null, ct);
        _polls++;
        return (current, [.. outdated.ExceptBy(current.Select(task => task.Id), task => task.Id)]);
    }

    private ServiceSnapshot Observe(ServiceDto service, IReadOnlyList<TaskDto> tasks, IEnumerable<TaskDto> outdated)
    {
        foreach (var task in tasks)
            Hint?.Observe(service, task);
        return Combine(service, tasks, _nodes) with { Outdated = [.. outdated.Select(Observe)] };
    }

    internal static ServiceSnapshot Combine(
        ServiceDto service, IReadOnlyList<TaskDto> tasks, IReadOnlyList<NodeDto> nodes)
    {
        var mode = service.Spec.Mode;
        var (kind, desired) = mode switch
        {
            { Global: not null } => (ServiceKind.Global, 0UL),
            { GlobalJob: not null } => (ServiceKind.GlobalJob, 0UL),
            { ReplicatedJob: { } job } => (ServiceKind.ReplicatedJob, job.TotalCompletions ?? job.MaxConcurrent ?? 1),
            _ => (ServiceKind.Replicated, mode?.Replicated?.Replicas ?? 1),
        };
        if (service.OneShot?.State == OneShotDto.Skipped) // its tasks belong to an abandoned run
            return new(service.Spec.Name ?? service.Id, ServiceKind.Replicated, 0) { Rollout = service.Rollout };
        var iteration = service.JobStatus?.JobIteration.Index;
        return new ServiceSnapshot(service.Spec.Name ?? service.Id, kind, (int)Math.Min(desired, int.MaxValue))
        {
            Rollout = service.Rollout,
            UpdateState = service.UpdateStatus?.State ?? "",
            UpdateMessage = TerminalText.EscapeLine(service.UpdateStatus?.Message ?? ""),
            UpdateCode = service.UpdateStatus?.Code,
            IsCanary = service.UpdateStatus?.Canary > 0,
            FirstRunAt = iteration == 0 ? service.JobStatus?.NextExecution : null,
            IsScheduled = service.JobStatus?.NextExecution is not null,
            HasFailedAsOneShot = service.OneShot?.State == OneShotDto.Failed,
            Tasks = tasks.Where(task => iteration is null || (task.JobIteration?.Index ?? 0) == iteration)
                .Select(Observe).ToList(),
            Nodes = nodes.Where(node => node.Status.State != "down")
                .ToDictionary(node => node.Id, node => node.Description.Hostname ?? node.Id, StringComparer.Ordinal),
        };
    }

    private static ObservedTask Observe(TaskDto task) =>
        new(task.Slot, task.NodeId ?? "", task.Status.State ?? "new", task.DesiredState ?? "running")
        {
            Reason = SanitizedText.Of(task.Status.Err ?? ""),
            CreatedAt = task.CreatedAt,
        };
}
