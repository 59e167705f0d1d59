using System.Runtime.CompilerServices;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Metrics;

/// <param name="Desired">null for a job, whose completed tasks must not look missing</param>
/// <param name="Running">null for a job</param>
/// <param name="Failures">the highest number of consecutive failures of any task</param>
internal sealed record ServiceCount(
    ServiceSpec Spec, long? Desired, long? Running, long Failures,
    ImmutableArray<KeyValuePair<TaskState, int>> ByState);

/// <summary>Caches the task counts of all services per state snapshot, without keeping the snapshot alive.</summary>
internal sealed class ServiceCounts
{
    private readonly ConditionalWeakTable<StateSnapshot, ServiceCount[]> _bySnapshot = [];

    public ServiceCount[] Of(StateSnapshot state) =>
        _bySnapshot.GetValue(state, static key => [.. key.Services.Values.Select(service => Count(key, service))]);

    private static ServiceCount Count(StateSnapshot state, Service service)
    {
        var byState = new SortedDictionary<TaskState, int>();
        var failures = 0;
        foreach (var task in state.TasksOf(service.Id).Values)
        {
            byState[task.Status.State] = byState.GetValueOrDefault(task.Status.State) + 1;
            if (task.IsDesiredToRun())
                failures = Math.Max(failures, task.Restart?.Failures ?? 0);
        }
        var status = service.Spec.Mode.IsJob ? null : ServiceMapper.Status(state, service);
        return new(service.Spec, (long?)status?.DesiredTasks, (long?)status?.RunningTasks, failures, [.. byState]);
    }
}
