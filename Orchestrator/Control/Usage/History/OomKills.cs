namespace Orchestrator.Control.Usage.History;

public static class OomKills
{
    /// <returns>the task's memory limit, 0 without one; null if the task was not killed for lack of memory</returns>
    public static long? LimitOf(StateSnapshot state, ServiceTask task) =>
        task.Status.Details.IsOutOfMemory ? state.SpecOf(task).Template.Resources?.Limits?.MemoryBytes ?? 0 : null;
}
