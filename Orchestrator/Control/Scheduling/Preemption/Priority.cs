namespace Orchestrator.Control.Scheduling.Preemption;

/// <param name="Level">higher comes first</param>
/// <param name="MayPreempt">its tasks may preempt tasks of strictly lower levels</param>
public readonly record struct Priority(int Level, bool MayPreempt)
{
    /// <summary>Reads the service's current labels, so that a priority change replaces no tasks.</summary>
    public static Priority Of(StateSnapshot state, ServiceTask task) =>
        Of(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task));

    public static Priority Of(ServiceSpec spec) =>
        new(ServiceOptions.Priority.Of(spec), ServiceOptions.Preempt.Of(spec));
}
