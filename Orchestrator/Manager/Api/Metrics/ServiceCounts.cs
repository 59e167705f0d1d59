using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Metrics;

/// <param name="Desired">null for a job, whose completed tasks must not look missing</param>
/// <param name="Running">null for a job</param>
/// <param name="Failures">the highest number of consecutive failures of any task</param>
internal sealed record ServiceCount(ServiceSpec Spec, long? Desired, long? Running, long Failures)
{
    public required ImmutableArray<KeyValuePair<TaskState, int>> ByState { get; init; }
}

/// <summary>Caches the task counts of all services per state snapshot.</summary>
internal sealed class ServiceCounts
{
    private volatile Counted? _last;

    public ImmutableArray<ServiceCount> Of(StateSnapshot state)
    {
        if (_last is { } last && last.State.TryGetTarget(out var counted) && ReferenceEquals(counted, state))
            return last.Services;
        ImmutableArray<ServiceCount> services = [.. state.Services.Values.Select(service => Count(state, service))];
        _last = new Counted(new WeakReference<StateSnapshot>(state), services);
        return services;
    }

    private static ServiceCount Count(StateSnapshot state, Service service)
    {
        var byState = new SortedDictionary<TaskState, int>();
        var failures = 0;
        foreach (var task in state.TasksOf(service.Id).Values)
        {
            byState[task.Status.State] = byState.GetValueOrDefault(task.Status.State) + 1;
            if (task.Desired <= TaskState.Complete)
                failures = Math.Max(failures, task.Restart?.Failures ?? 0);
        }
        var status = service.Spec.Mode.IsJob ? null : ServiceMapper.Status(state, service);
        return new ServiceCount(service.Spec, (long?)status?.DesiredTasks, (long?)status?.RunningTasks, failures)
        {
            ByState = [.. byState],
        };
    }

    /// <param name="State">weak, so that the cache does not keep an old snapshot alive</param>
    private sealed record Counted(WeakReference<StateSnapshot> State, ImmutableArray<ServiceCount> Services);
}
