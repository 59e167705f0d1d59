using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Legacy;

/// <summary>Infers the progress of a drain for managers before version 0.6, which send no
/// <see cref="TaskStatusDto.Drain"/>.</summary>
internal static class LegacyDrains
{
    /// <summary>Without a message, which takes further requests: see <see cref="ReasonAsync"/>.</summary>
    public static TaskDrainDto StatusOf(TaskDto task, NodeDto node)
    {
        if (!Remains(task, node))
            return new() { State = TaskDrainDto.Done };
        var hasOwnDeadline = node.Spec.Labels?.ContainsKey(LabelNames.DrainDeadline) == true;
        return task.Status.StopBlockedBy is { } obstacle && !hasOwnDeadline
            ? new() { State = TaskDrainDto.Blocked, BlockedBy = obstacle }
            : new() { State = TaskDrainDto.Leaving };
    }

    /// <summary>A down node reports no status, so its tasks count as gone once their desired state is final.</summary>
    internal static bool Remains(TaskDto task, NodeDto node) =>
        !TaskStateNames.IsTerminal(task.Status.State)
        && !(node.Status.State == "down" && TaskStateNames.IsTerminal(task.DesiredState));

    public static async Task<string> ReasonAsync(Invocation cli, TaskRow row, CancellationToken ct)
    {
        // Skip the lookup for a stopping task: its service may have been removed, and the request would fail.
        var all = TaskStateNames.IsTerminal(row.Task.DesiredState)
            ? []
            : await TaskListing.RowsAsync(cli, [new("service", row.Task.ServiceId!)], named: true, ct);
        return WaitReason(row, all);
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
