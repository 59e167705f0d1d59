using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

internal sealed record DrainingTask(NamespaceView View, TaskRow Row, TaskDrainDto Drain);

/// <summary>Prints the managers' verdict on each task of a drained node, until no task remains.</summary>
internal static class DrainWatcher
{
    private const int MaxListed = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the command waits for a blocked task while no other task leaves. The obstacle may pass, as
    /// when another replica becomes ready. Longer than the default drain deadline.</summary>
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
            var tasks = await RemainingAsync(namespaces, current.Id, ct);
            namespaces = [.. tasks.Select(task => task.View).Distinct()]; // a drained node gets no new tasks
            var progress = tasks.Count == 0 ? "no tasks remain on the node" : Describe(tasks);
            if (progress != reported)
                cli.Error.WriteLine(reported = progress);
            var blocked = BlockedReason(tasks);
            if (blocked is null || tasks.Count < previousCount)
                progressAt = poller.ObservedTime;
            previousCount = tasks.Count;
            if (poller.ObservedTime - progressAt > BlockedTimeout)
                throw BlockedError(cli, current, blocked);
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

    private static CliException BlockedError(Invocation cli, NodeDto node, string? blocked) => new(
        ExitCode.Failed, $"the drain is not complete: {blocked}", null,
        "The drain continues when the budget allows it.\n"
        + "To stop the task anyway, set a deadline for all remaining tasks: swarmnet node drain "
        + $"{(MovesVolumes(node) ? $"{NodeDrain.MoveVolumes} " : "")}--deadline 0s {cli.Arguments[0]}\n"
        + $"To cancel: swarmnet node update --availability active {cli.Arguments[0]}");

    /// <summary>If so, a command without the flag would cancel the moves.</summary>
    private static bool MovesVolumes(NodeDto node) =>
        node.Spec.Labels?.GetValueOrDefault(LabelNames.MoveVolumes) is not (null or "" or "false");

    /// <summary>Fails if access to any namespace is denied, because tasks may remain there.</summary>
    public static async Task<List<DrainingTask>> RemainingAsync(
        IReadOnlyList<NamespaceView> namespaces, string nodeId, CancellationToken ct)
    {
        List<DrainingTask> tasks = [];
        foreach (var view in namespaces)
            tasks.AddRange(
                from row in await TaskListing.RowsAsync(view.Cli, [new("node", nodeId)], named: true, ct)
                let drain = row.Task.Status.Drain ?? WithoutDrain(row.Task)
                where drain.State != TaskDrainDto.Done
                select new DrainingTask(view, row, drain));
        return tasks;
    }

    /// <summary>The managers give no verdict unless the node is drained, and the drain may have just been cancelled.
    /// </summary>
    private static TaskDrainDto WithoutDrain(TaskDto task) => TaskStateNames.IsTerminal(task.Status.State)
        ? new() { State = TaskDrainDto.Done }
        : new() { State = TaskDrainDto.Leaving, Message = "keeps running: the node is not drained" };

    /// <returns>null unless a task is blocked, as by its service's disruption budget</returns>
    public static string? BlockedReason(IEnumerable<DrainingTask> tasks) => (
        from task in tasks
        where task.Drain.State == TaskDrainDto.Blocked
        select $"task {task.View.Qualify(task.Row.Name)} keeps running, because {task.Drain.BlockedBy}")
        .FirstOrDefault();

    public static string Describe(List<DrainingTask> tasks)
    {
        var lines = new List<string> { $"{DecisionText.Count(tasks.Count, "task")} remaining on the node" };
        foreach (var (view, row, drain) in tasks.Where(task => task.Row.Task.ServiceId is not null)
            .DistinctBy(task => task.Row.Task.ServiceId).Take(MaxListed))
            lines.Add(view.Cli.Hints.Apply($"  {view.Qualify(row.Name)} {drain.Message}"));
        return string.Join('\n', lines);
    }
}
