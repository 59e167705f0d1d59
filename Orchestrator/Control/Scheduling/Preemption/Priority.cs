using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>How much a service matters when room is short.</summary>
/// <param name="Level">higher comes first</param>
/// <param name="MayEvict">it may push out tasks of strictly lower levels</param>
public readonly record struct Priority(int Level, bool MayEvict)
{
    /// <summary>By the newest labels, so that a change of priority needs no new tasks.</summary>
    public static Priority Of(StateSnapshot state, ServiceTask task) =>
        Of(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task));

    public static Priority Of(ServiceSpec spec) =>
        new(ServiceOptions.Priority.Of(spec), ServiceOptions.Preempt.Of(spec));
}
