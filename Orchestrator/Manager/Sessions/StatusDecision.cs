using Orchestrator.Control.Safety;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Sessions;

internal readonly record struct ReportedStatus(NodeId Node, TaskStatusUpdate Update);

/// <summary>Turns the agents' reports into task changes. Pure.</summary>
internal static class StatusDecision
{
    /// <param name="reports">oldest first</param>
    public static ImmutableArray<Change> Decide(
        StateSnapshot state, IEnumerable<ReportedStatus> reports, DateTimeOffset now)
    {
        var changed = new SortedDictionary<string, ServiceTask>(StringComparer.Ordinal);
        foreach (var report in reports)
        {
            var id = report.Update.TaskId;
            var task = id.Value is null ? null : changed.GetValueOrDefault(id.Value) ?? state.Task(id);
            if (task is null || task.NodeId != report.Node)
                continue;
            var status = StatusToStore(state, task, report.Update.Status);
            if (!Supersedes(task.Status, status))
                continue;
            changed[task.Key] = task with
            {
                Status = status,
                PromotionIndex = Primaries.PromotionIndexAfter(state, task, status),
                Meta = task.Meta.Touched(now),
                RunningSince = task.RunningSince ?? (status.State == TaskState.Running ? now : null),
            };
        }
        var volumeChanges = VolumeProgress.After(state, changed, now);
        // Volume changes first: if the transaction is split, no status is stored before the changes that it causes.
        return [.. volumeChanges, .. changed.Values.Select(Change.Update)];
    }

    private static TaskStatus StatusToStore(StateSnapshot state, ServiceTask task, TaskStatus reported)
    {
        if (!reported.Facts.IsEmpty || task.Status.Claim is not null || !task.Status.Volumes.IsEmpty)
            reported = CreatedContainers.Resolve(reported, task.Status, state.SpecOf(task).Template);
        var status = StatusSanitizer.Sanitize(reported);
        if (!status.Volumes.IsEmpty && !state.AllowsNewFields())
            status = status with { Volumes = [.. status.Volumes.Select(volume => volume with { ImageId = "" })] };
        // WithFallback means that the task is within its minReadySeconds, while the old task keeps running. A task that
        // ends in that period must fail the update, even if the report is late. So its final status keeps the mark.
        return task.Status.StoredMinReady == MinReadyKind.WithFallback && status.State.IsTerminal()
            ? status with { StoredMinReady = MinReadyKind.WithFallback }
            : status;
    }

    /// <summary>State only advances. Within a state, the newer report wins. A terminal state is final.</summary>
    private static bool Supersedes(TaskStatus known, TaskStatus reported)
    {
        if (!AgentsMayReport(reported.State) || known.State < TaskState.Assigned || known.State.IsTerminal())
            return false;
        if (reported.State != known.State)
            return reported.State > known.State;
        return reported.Timestamp >= known.Timestamp && !Canonical.Same(reported, known);
    }

    /// <summary>Only managers set the states before Accepted and after Rejected, except for Orphaned.</summary>
    private static bool AgentsMayReport(TaskState state) =>
        state is (>= TaskState.Accepted and <= TaskState.Rejected) or TaskState.Orphaned && Enum.IsDefined(state);
}
