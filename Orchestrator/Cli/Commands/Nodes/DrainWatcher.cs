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
        var views = await NamespaceView.AllAsync(run, ct);
        while (true)
        {
            var left = await RemainingAsync(views, await NameSearch.NodeAsync(run, node, ct), ct);
            views = [.. left.Select(task => task.View).Distinct()]; // a drained node gets no new tasks
            var news = left.Count == 0 ? "no tasks remain on the node" : await DescribeAsync(left, ct);
            if (news != told)
                run.Error.WriteLine(told = news);
            if (left.Count == 0)
                return ExitCode.Ok;
            await Task.Delay(Period, run.Context.Clock, ct);
        }
    }

    /// <summary>A denial in any namespace is an error, because tasks may remain there.</summary>
    public static async Task<List<(NamespaceView View, TaskRow Row)>> RemainingAsync(
        IReadOnlyList<NamespaceView> views, NodeDto node, CancellationToken ct)
    {
        List<(NamespaceView, TaskRow)> left = [];
        foreach (var view in views)
            left.AddRange((await TaskListing.RowsAsync(view.Run, [new("node", node.Id)], named: true, ct))
                .Where(row => Remains(row.Task, node)).Select(row => (view, row)));
        return left;
    }

    /// <summary>A node that is down reports nothing, so its tasks count as gone once they should stop.</summary>
    private static bool Remains(TaskDto task, NodeDto node) =>
        !Ended.Contains(task.Status.State) && !(node.Status.State == "down" && Ended.Contains(task.DesiredState ?? ""));

    /// <summary>How many are left, and for each service what one of them waits for.</summary>
    private static async Task<string> DescribeAsync(List<(NamespaceView View, TaskRow Row)> left, CancellationToken ct)
    {
        var lines = new List<string> { $"{DecisionText.Count(left.Count, "task")} remaining on the node" };
        foreach (var (view, row) in left.Where(task => task.Row.Task.ServiceId is not null)
            .DistinctBy(task => task.Row.Task.ServiceId).Take(MostNamed))
        {
            // A stopping task may be the last of a removed service, which could then no longer be looked up.
            var all = Ended.Contains(row.Task.DesiredState ?? "")
                ? []
                : await TaskListing.RowsAsync(view.Run, [new("service", row.Task.ServiceId!)], named: true, ct);
            lines.Add(view.Run.Hints.Apply($"  {view.Qualify(row.Name)} {WhatKeeps(row, all)}"));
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
