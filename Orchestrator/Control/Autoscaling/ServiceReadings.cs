using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Autoscaling;

/// <summary>The result of a service's PromQL query.</summary>
/// <param name="Problem">why there is no value; empty if there is one</param>
public sealed record QueryResult(double Value, string Problem = "")
{
    public static QueryResult Failed(string problem) => new(double.NaN, problem);
}

/// <summary>Reads the autoscaler's metrics per replica slot. During an update, a move or a canary, a slot can have two
/// tasks. Both contribute to the load, but they count as one replica.</summary>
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
        var ready = slots.Count(slot => slot.Any(task => task.Status.IsServing));
        // Crashing tasks report low usage, even if overload causes the crashes.
        var isCrashing = state.TasksOf(service.Id).Values.Any(task =>
            task is { Desired: <= TaskState.Running, Status.State: < TaskState.Running, Restart.Failures: > 0 });
        return [.. (AutoscaleOptions.Of(service.Spec)?.Targets ?? []).Select(Read)];

        MetricReading Read(MetricTarget target) => target.Metric switch
        {
            AutoscaleMetric.Cpu or AutoscaleMetric.Memory when target.PerTask(service.Spec) > 0 =>
                SumOverSlots(target, slots, state, service, usage, now)
                    with { Problem = isCrashing ? "tasks are restarting after failures" : "" },
            AutoscaleMetric.Cpu or AutoscaleMetric.Memory =>
                MetricReading.Failed(target, "the tasks have neither a memory reservation nor a limit"),
            AutoscaleMetric.Requests => OfRequests(target, usage.RequestsOf(service.Id), ready),
            AutoscaleMetric.Query or AutoscaleMetric.QueryValue =>
                new(target, query.Value, ready) { Problem = query.Problem },
        };
    }

    private static MetricReading OfRequests(MetricTarget target, ServiceRequests rate, int ready) =>
        new(target, rate.IsComplete || rate.PerSecond > 0 ? rate.PerSecond : double.NaN, ready)
        {
            Problem = rate.IsComplete ? "" : "not every node has reported its requests",
        };

    private static MetricReading SumOverSlots(
        MetricTarget target, IEnumerable<IEnumerable<ServiceTask>> slots, StateSnapshot state, Service service,
        UsageSnapshot usage, DateTimeOffset now)
    {
        var isCpu = target.Metric == AutoscaleMetric.Cpu;
        var (total, measured, missing) = (0.0, 0, 0);
        foreach (var slot in slots)
        {
            double?[] loads = [.. slot.Where(task => !isCpu || !IsStarting(task, usage, now)).Select(LoadOf)];
            if (loads.Any(load => load is not null))
            {
                // Two tasks of a slot share its work, but each needs its own memory.
                total += (isCpu ? loads.Sum() : loads.Max()) ?? 0;
                measured++;
            }
            else if (loads.Length > 0)
                missing++;
        }
        return new(target, total, measured) { Missing = missing };

        double? LoadOf(ServiceTask task) => usage.Of(task)?.Rates is { } rates
            ? InUnitOf(target, state, service, task, isCpu ? rates.Cpu : rates.Memory)
            : null;
    }

    /// <summary>A sample that began before the task was ready includes the work of starting.</summary>
    private static bool IsStarting(ServiceTask task, UsageSnapshot usage, DateTimeOffset now)
    {
        if (task.RunningSince is not { } since || now - since >= Initialization)
            return false;
        return !task.Status.IsServing
            || (usage.Of(task) is { } sample && usage.Nodes[task.NodeId!.Value].At - sample.Window < since);
    }

    /// <summary>Percentages refer to the task's own reservation: in a paused update, old tasks keep theirs.</summary>
    private static double InUnitOf(
        MetricTarget target, StateSnapshot state, Service service, ServiceTask task, double amount)
    {
        if (!target.IsPercent)
            return amount;
        var ofTask = AutoscaleOptions.BaseOf(target.Metric, state.SpecOf(task));
        return 100 * amount / (ofTask > 0 ? ofTask : AutoscaleOptions.BaseOf(target.Metric, service.Spec));
    }
}
