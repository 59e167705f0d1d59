using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>The reports that nodes would send if their running tasks had the given usage.</summary>
internal static class UsageReports
{
    /// <param name="others">the host's processes that are not tasks</param>
    public static UsageReport Of(StateSnapshot state, NodeId node, Func<ServiceTask, UsageRates> use, UsageRates others)
    {
        ImmutableArray<TaskSample> tasks =
        [
            .. state.TasksOn(node).Values.Where(task => task.Status.State == TaskState.Running)
                .Select(task => new TaskSample { TaskId = task.Id, ServiceId = task.ServiceId, Rates = use(task) }),
        ];
        return new() { Tasks = tasks, Host = tasks.Select(task => task.Rates).Aggregate(others, Sum) };
    }

    /// <summary>Without smoothing: the prediction is the report.</summary>
    public static UsageSnapshot Exact(DateTimeOffset now, IEnumerable<(NodeId Node, UsageReport Report)> reports)
    {
        var nodes = reports.ToDictionary(one => one.Node, one => new NodeSample(now, one.Report) { Predicted = one.Report.Host });
        return new()
        {
            At = now,
            Nodes = nodes,
            Averages = nodes.Values.SelectMany(node => node.Report.Tasks).GroupBy(task => task.ServiceId).ToDictionary(
                service => service.Key, service => Times(service.Select(task => task.Rates).Aggregate(Sum), 1.0 / service.Count())),
        };
    }

    public static UsageRates Times(UsageRates rates, double factor) =>
        new(rates.Cpu * factor, rates.Memory * factor, rates.NetworkIn * factor, rates.NetworkOut * factor);

    private static UsageRates Sum(UsageRates a, UsageRates b) =>
        new(a.Cpu + b.Cpu, a.Memory + b.Memory, a.NetworkIn + b.NetworkIn, a.NetworkOut + b.NetworkOut);
}
