namespace Orchestrator.Control.Safety;

/// <summary>Orders an operation that stops the replicas of a database one by one. The primary waits for the standbys
/// (the other replicas), so the role moves only once. Pure; one instance for each decision.</summary>
/// <param name="isPending">whether the operation has yet to finish with this standby</param>
internal sealed class PrimaryLast(StateSnapshot state, Func<ServiceTask, bool> isPending)
{
    private readonly Dictionary<ServiceId, string?> _reasons = [];

    /// <summary>An unready primary does not wait: it may use up the disruption budget that standbys need.</summary>
    /// <param name="tasks">tasks that stop together</param>
    /// <returns>null if they may stop now</returns>
    public string? ReasonToWait(IEnumerable<ServiceTask> tasks) => tasks
        .Where(task => task.Status.IsServing && Primaries.PassesProbe(state, task))
        .Select(task => _reasons.GetOrAdd(task.ServiceId, ReasonOf)).FirstOrDefault(reason => reason is not null);

    private string? ReasonOf(ServiceId service)
    {
        var replicas = state.TasksOf(service).Values.Where(task => task.Desired <= TaskState.Running).ToArray();
        var primaries = replicas.Where(task => Primaries.PassesProbe(state, task))
            .Select(task => task.SlotKey).ToHashSet();
        var standby = Array.Find(replicas, task => !primaries.Contains(task.SlotKey) && isPending(task));
        return standby is null ? null : $"the primary stops after {state.NameOf(standby)}";
    }
}
