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
            // Nothing is heard of a node that is down: what others have replaced is gone, for all that can be known.
            var isDown = (await NameSearch.NodeAsync(run, node, ct)).Status.State == "down";
            var left = (await TaskListing.RowsAsync(run, [new("node", node)], named: true, ct))
                .Where(row => !Ended.Contains(row.Task.Status.State)
                    && !(isDown && Ended.Contains(row.Task.DesiredState ?? "")))
                .ToList();
            var news = left.Count == 0 ? "no task is left there" : await DescribeAsync(run, left, ct);
            if (news != told)
                run.Error.WriteLine(told = news);
            if (left.Count == 0)
                return ExitCode.Ok;
            await Task.Delay(Period, run.Context.Clock, ct);
        }
    }

    /// <summary>How many are left, and for each service what one of them waits for.</summary>
    private static async Task<string> DescribeAsync(Invocation run, List<TaskRow> left, CancellationToken ct)
    {
        var lines = new List<string> { $"{DecisionText.Count(left.Count, "task")} left there" };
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
            return "is told to stop";
        if (task.Task.JobIteration is not null)
            return "may finish its work until the deadline";
        if (task.Task.Slot is not > 0)
            return "stays until the node's other tasks have stopped";
        var successor = ofService.FirstOrDefault(row => row.Name == task.Name && row.Task.Id != task.Task.Id
            && !Ended.Contains(row.Task.DesiredState ?? ""));
        return successor?.Task.Status switch
        {
            null => "waits for its turn: the service says with --update-parallelism and --max-unavailable how many go "
                + "at once",
            { Err.Length: > 0 } status => $"stays until its successor runs, which waits: {status.Err}",
            _ => "stays until its successor runs",
        };
    }
}
