using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Autoscaling;

/// <summary>The result of a service's PromQL query.</summary>
/// <param name="Problem">why there is no value; empty if there is one</param>
public sealed record QueryResult(double Value, string Problem = "")
{
    public static QueryResult Failed(string problem) => new(double.NaN, problem);
}

/// <summary>
/// Reads a service's metrics by slot, so that the second task of a slot, during an update, a move or a canary, adds its
/// load but does not count as a replica.
/// </summary>
public static class ServiceReadings
{
    /// <summary>Kubernetes' CPU initialization period: an unready task's CPU use is ignored for this long.</summary>
    private static readonly TimeSpan Initialization = TimeSpan.FromMinutes(5);

    public static ImmutableArray<MetricReading> Of(
        StateSnapshot state, Service service, UsageSnapshot usage, QueryResult query, DateTimeOffset now)
    {
        var slots = state.TasksOf(service.Id).Values
            .Where(task => task is { Desired: TaskState.Running, Status.State: TaskState.Running })
            .ToLookup(task => task.Slot);
        var ready = slots.Count(slot => slot.Any(task => task.Status.Serves));
        // Tasks that crash use little, although the load may be the cause.
        var isCrashing = state.TasksOf(service.Id).Values.Any(task =>
            task is { Desired: <= TaskState.Running, Status.State: < TaskState.Running, Restart.Failures: > 0 });
        return [.. (AutoscaleOptions.Of(service.Spec)?.Targets ?? []).Select(Read)];

        MetricReading Read(MetricTarget target) => target.Metric switch
        {
            AutoscaleMetric.Cpu or AutoscaleMetric.Memory => target.PerTask(service.Spec) > 0
                ? OfSlots(target)
                : MetricReading.Failed(target, "the tasks have neither a memory reservation nor a limit"),
            AutoscaleMetric.Requests => usage.RequestsOf(service.Id) switch
            {
                { IsComplete: true } rate => new(target, rate.PerSecond, ready),
                var rate => new(target, rate.PerSecond > 0 ? rate.PerSecond : double.NaN, ready)
                {
                    Problem = "not every node has reported its requests",
                },
            },
            AutoscaleMetric.Query or AutoscaleMetric.QueryValue =>
                new(target, query.Value, ready) { Problem = query.Problem },
        };

        MetricReading OfSlots(MetricTarget target)
        {
            var (total, measured, missing) = (0.0, 0, 0);
            foreach (var slot in slots)
            {
                var (load, lacksSample) = ((double?)null, false);
                foreach (var task in slot)
                {
                    var sample = usage.Of(task);
                    if (target.Metric == AutoscaleMetric.Cpu && IsStarting(task, sample))
                        continue;
                    if (sample is null)
                        lacksSample = true;
                    else
                        // Two tasks of a slot share its work, but each needs its own memory.
                        load = target.Metric == AutoscaleMetric.Cpu
                            ? (load ?? 0) + InUnitOf(target, task, sample.Value.Rates.Cpu)
                            : Math.Max(load ?? 0, InUnitOf(target, task, sample.Value.Rates.Memory));
                }
                (total, measured) = (total + (load ?? 0), measured + (load is null ? 0 : 1));
                missing += load is null && lacksSample ? 1 : 0;
            }
            return new(target, total, measured)
            {
                Missing = missing, Problem = isCrashing ? "tasks are restarting after failures" : "",
            };
        }

        // A sample that began before the task was ready includes the work of starting.
        bool IsStarting(ServiceTask task, TaskSample? sample) =>
            task.RunningSince is { } since && now - since < Initialization && (!task.Status.Serves
                || (sample is not null && usage.Nodes[task.NodeId!.Value].At - sample.Value.Window < since));

        // Old tasks keep their own reservation while an update is paused.
        double InUnitOf(MetricTarget target, ServiceTask task, double amount) => !target.IsPercent ? amount
            : 100 * amount / (AutoscaleOptions.BaseOf(target.Metric, state.SpecOf(task)) is > 0 and var own
                ? own
                : AutoscaleOptions.BaseOf(target.Metric, service.Spec));
    }
}
