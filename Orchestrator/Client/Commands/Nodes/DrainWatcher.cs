using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

internal static class DrainWatcher
{
    private const int MaxListed = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Longer than the default drain deadline, so that only tasks that outlast it count as blocked.</summary>
    /// <remarks>Only tasks with both a volume and a disruption budget keep running after that deadline.</remarks>
    private static readonly TimeSpan BlockedTimeout = TimeSpan.FromSeconds(70);

    public static async Task WaitAsync(Invocation cli, string node, CancellationToken ct)
    {
        var reported = "";
        IReadOnlyList<NamespaceView>? namespaces = null;
        var (previousCount, progressAt) = (int.MaxValue, TimeSpan.Zero);
        var poller = new Poller(cli.Context.Clock, PollInterval, cli.Error.WriteLine);
        await poller.UntilAsync(async () =>
        {
            namespaces ??= await NamespaceView.AllAsync(cli, ct);
            var current = await RequireDrainingAsync(cli, node, ct);
            var tasks = await RemainingAsync(namespaces, current, ct);
            namespaces = [.. tasks.Select(task => task.View).Distinct()]; // a drained node gets no new tasks
            var progress = tasks.Count == 0 ? "no tasks remain on the node" : await DescribeAsync(tasks, ct);
            if (progress != reported)
                cli.Error.WriteLine(reported = progress);
            var blocked = BlockedReason(tasks);
            if (blocked is null || tasks.Count < previousCount)
                progressAt = poller.ObservedTime;
            previousCount = tasks.Count;
            var hasOwnDeadline = current.Spec.Labels?.ContainsKey(LabelNames.DrainDeadline) == true;
            if (!hasOwnDeadline && poller.ObservedTime - progressAt > BlockedTimeout)
                throw BlockedError(cli, blocked);
            return tasks.Count == 0;
        }, ct);
    }

    private static async Task<NodeDto> RequireDrainingAsync(Invocation cli, string node, CancellationToken ct)
    {
        var current = await NameSearch.NodeAsync(cli, node, ct);
        if (current.Spec.Availability != NodeDrain.Availability)
            throw new CliException(ExitCode.Failed, "the drain was cancelled: the availability of node "
                + $"{NameSearch.NameOf(current)} is now {current.Spec.Availability}");
        return current;
    }

    private static CliException BlockedError(Invocation cli, string? blocked) => new(
        ExitCode.Failed, $"the drain is not complete: {blocked}", null,
        "The drain continues when the budget allows it.\n"
        + $"To stop the task anyway: swarmnet node drain --deadline 0s {cli.Arguments[0]}\n"
        + $"To cancel: swarmnet node update --availability active {cli.Arguments[0]}");

    /// <summary>Fails if access to any namespace is denied, because tasks may remain there.</summary>
    public static async Task<List<(NamespaceView View, TaskRow Row)>> RemainingAsync(
        IReadOnlyList<NamespaceView> namespaces, NodeDto node, CancellationToken ct)
    {
        List<(NamespaceView, TaskRow)> tasks = [];
        foreach (var view in namespaces)
            tasks.AddRange((await TaskListing.RowsAsync(view.Cli, [new("node", node.Id)], named: true, ct))
                .Where(row => Remains(row.Task, node)).Select(row => (view, row)));
        return tasks;
    }

    /// <returns>null unless the service's disruption budget blocks the stop of a task</returns>
    public static string? BlockedReason(IEnumerable<(NamespaceView View, TaskRow Row)> tasks) => (
        from task in tasks
        let reason = task.Row.Task.Status.StopBlockedBy
        where reason is not null
        select $"task {task.View.Qualify(task.Row.Name)} keeps running, because {reason}").FirstOrDefault();

    /// <summary>A down node reports no status, so its tasks count as gone once their desired state is final.</summary>
    internal static bool Remains(TaskDto task, NodeDto node) =>
        !TaskStateNames.IsTerminal(task.Status.State)
        && !(node.Status.State == "down" && TaskStateNames.IsTerminal(task.DesiredState));

    private static async Task<string> DescribeAsync(List<(NamespaceView View, TaskRow Row)> tasks, CancellationToken ct)
    {
        var lines = new List<string> { $"{DecisionText.Count(tasks.Count, "task")} remaining on the node" };
        foreach (var (view, row) in tasks.Where(task => task.Row.Task.ServiceId is not null)
            .DistinctBy(task => task.Row.Task.ServiceId).Take(MaxListed))
        {
            // Skip the lookup for a stopping task: its service may have been removed, and the request would fail.
            var all = TaskStateNames.IsTerminal(row.Task.DesiredState)
                ? []
                : await TaskListing.RowsAsync(view.Cli, [new("service", row.Task.ServiceId!)], named: true, ct);
            lines.Add(view.Cli.Hints.Apply($"  {view.Qualify(row.Name)} {WaitReason(row, all)}"));
        }
        return string.Join('\n', lines);
    }

    private static string WaitReason(TaskRow task, IEnumerable<TaskRow> ofService)
    {
        if (TaskStateNames.IsTerminal(task.Task.DesiredState))
            return "is stopping";
        if (task.Task.Status.StopBlockedBy is { } reason)
            return $"keeps running: {reason}";
        if (task.Task.JobIteration is not null)
            return "can run to completion until the deadline";
        if (task.Task.Slot is not > 0) // a task of a global service
            return "keeps running until the node's other tasks have stopped";
        var replacement = ofService.FirstOrDefault(row => row.Name == task.Name && row.Task.Id != task.Task.Id
            && !TaskStateNames.IsTerminal(row.Task.DesiredState));
        return replacement?.Task.Status switch
        {
            null => "is queued: the service's --update-parallelism and --max-unavailable limit how many tasks move "
                + "at once",
            { Err.Length: > 0 } status => $"keeps running; its replacement is waiting: {status.Err}",
            _ => "keeps running until its replacement is running",
        };
    }
}
