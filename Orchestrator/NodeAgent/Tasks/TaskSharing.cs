using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Coordinates the tasks of this node that share a network or volumes. A dependent joins the network or the
/// volumes of a source, and lists its sources in <c>Assignment.Shared</c>.</summary>
/// <remarks>A source with a single container gets a new network namespace when it restarts. Its dependents would stay
/// in the old one, so they are fenced: stopped at once, and replaced by the managers. A pod keeps its namespace in its
/// pause container.</remarks>
internal static class TaskSharing
{
    public static ImmutableArray<SharedSource> SourcesOf(Assignment task)
    {
        if (task.Shared.IsEmpty)
            return [];
        var named = Dependencies.Of(task.ServiceLabels, task.Template.Container.Labels)
            .ToDictionary(dependency => dependency.Service, StringComparer.Ordinal);
        return [.. task.Shared.Select(shared => new SharedSource(shared.TaskId, named[shared.Service]))];
    }

    /// <returns>null unless one of the task's sources is stopped for a restart</returns>
    public static string? ReasonToWait(RunnerTable runners, Assignment task)
    {
        var restarting = task.Shared.FirstOrDefault(
            shared => runners.Find(shared.TaskId) is { } source && InPlaceStepper.IsDown(source.View.Task));
        return restarting is null ? null : $"waiting for the task of {restarting.Service} to start again";
    }

    public static void BeforeSourceRestarts(RunnerTable runners, TaskRecord source)
    {
        foreach (var runner in runners.All())
            if (LosesNetworkOnRestart(runner.View, source))
                runner.Fence(FenceReason(source));
    }

    /// <summary>Wakes the dependents that wait for the source. Fences those that have started before it: the source was
    /// then restarted without the agent, as by <c>docker restart</c>.</summary>
    public static void OnSourceRunning(RunnerTable runners, TaskId sourceId)
    {
        foreach (var runner in runners.All())
        {
            var (dependent, source) = (runner.View, runners.Find(sourceId)?.View);
            if (source is not null && LosesNetworkOnRestart(dependent, source.Task)
                && StartOf(dependent) < StartOf(source))
                runner.Fence(FenceReason(source.Task));
            else if (dependent.Task.Assignment.Shared.Any(shared => shared.TaskId == sourceId))
                runner.Retry();
        }
    }

    private static bool LosesNetworkOnRestart(TaskAndContainer dependent, TaskRecord source)
    {
        if (source.IsPod || !dependent.Observed.AnyRunning)
            return false;
        var joinsNetwork = SourcesOf(dependent.Task.Assignment)
            .Any(shared => shared.TaskId == source.TaskId && shared.Dependency.Network);
        // A single container that is about to restart anyway will join the new namespace. A pod's pause container
        // keeps running during such a restart, and stays in the old one.
        return joinsNetwork && (dependent.Task.IsPod || !InPlaceStepper.IsDown(dependent.Task));
    }

    private static DateTimeOffset? StartOf(TaskAndContainer view) =>
        (view.Observed as InspectResult.Present)?.Container.StartedAt;

    private static string FenceReason(TaskRecord source) =>
        $"{source.Assignment.TaskName}, whose network this task shares, has restarted";
}
