using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Placements;
using Orchestrator.Cli.Commands.Tasks;

namespace Orchestrator.Cli.Commands.Nodes;

/// <summary>Follows a node that is drained until nothing runs there any more.</summary>
internal static class DrainWatcher
{
    private const int MostNamed = 5;

    private static readonly string[] Ended = ["complete", "shutdown", "failed", "rejected", "orphaned"];

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    public static async Task<int> WaitAsync(Invocation run, string node, CancellationToken ct)
    {
        var told = "";
        while (true)
        {
            var current = await NameSearch.NodeAsync(run, node, ct);
            var left = (await TaskListing.RowsAsync(run, [new("node", node)], named: true, ct))
                .Where(row => Remains(row.Task, current))
                .ToList();
            var news = left.Count == 0 ? "no tasks remain on the node" : await DescribeAsync(run, left, ct);
            if (news != told)
                run.Error.WriteLine(told = news);
            if (left.Count == 0)
                return ExitCode.Ok;
            await Task.Delay(Period, run.Context.Clock, ct);
        }
    }

    /// <summary>A node that is down reports nothing, so its tasks count as gone once they should stop.</summary>
    public static bool Remains(TaskDto task, NodeDto node) =>
        !Ended.Contains(task.Status.State) && !(node.Status.State == "down" && Ended.Contains(task.DesiredState ?? ""));

    /// <summary>How many are left, and for each service what one of them waits for.</summary>
    private static async Task<string> DescribeAsync(Invocation run, List<TaskRow> left, CancellationToken ct)
    {
        var lines = new List<string> { $"{DecisionText.Count(left.Count, "task")} remaining on the node" };
        foreach (var service in left.GroupBy(row => row.Task.ServiceId).Where(service => service.Key is not null)
            .Take(MostNamed))
        {
            var all = await TaskListing.RowsAsync(run, [new("service", service.Key!)], named: true, ct);
            lines.Add($"  {service.First().Name} {WhatKeeps(service.First(), all)}");
        }
        return string.Join('\n', lines);
    }

    private static string WhatKeeps(TaskRow task, IEnumerable<TaskRow> ofService)
    {
        if (Ended.Contains(task.Task.DesiredState ?? ""))
            return "is stopping";
        if (task.Task.JobIteration is not null)
            return "can run to completion until the deadline";
        if (task.Task.Slot is not > 0)
            return "keeps running until the node's other tasks have stopped";
        var successor = ofService.FirstOrDefault(row => row.Name == task.Name && row.Task.Id != task.Task.Id
            && !Ended.Contains(row.Task.DesiredState ?? ""));
        return successor?.Task.Status switch
        {
            null => "is queued: the service's --update-parallelism and --max-unavailable limit how many tasks move "
                + "at once",
            { Err.Length: > 0 } status => $"keeps running; its replacement is waiting: {status.Err}",
            _ => "keeps running until its replacement is running",
        };
    }
}
