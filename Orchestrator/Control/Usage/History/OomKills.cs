using Orchestrator.Control.Store;

namespace Orchestrator.Control.Usage.History;

/// <summary>Recognizes OOM kills. A task's status has no field for them, only the agent's error message.</summary>
public static class OomKills
{
    /// <returns>the task's memory limit, 0 without one; null if the task was not killed for lack of memory</returns>
    public static long? LimitOf(StateSnapshot state, ServiceTask task) =>
        task.Status.Error.Contains(": out of memory", StringComparison.Ordinal)
        || task.Status.Error.Contains("killed for lack of memory", StringComparison.Ordinal)
            ? state.SpecOf(task).Template.Resources?.Limits?.MemoryBytes ?? 0
            : null;
}
