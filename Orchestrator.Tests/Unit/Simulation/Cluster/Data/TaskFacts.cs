using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The checks' own definitions, which do not use the product's safety rules.</summary>
internal static class TaskFacts
{
    public static bool IsToldToStop(ServiceTask task) =>
        task.Desired > TaskState.Complete || task.Eviction is { IsGraceful: false } || task.Suspension is not null;

    public static bool IsReady(StateSnapshot state, ServiceTask task) =>
        task is { Run: 0, Status: { State: TaskState.Running, Error: "" } } && !IsToldToStop(task)
        && state.Node(task.NodeId!.Value) is { IsReady: true };

    /// <summary>Understands the constraints of <see cref="Specs"/>.</summary>
    public static bool Satisfies(Node node, ServiceSpec spec) =>
        (spec.Template.Placement?.Constraints ?? []).All(constraint => constraint switch
        {
            Specs.InZone => node.Spec.Labels.ContainsKey(Specs.Zone),
            Specs.Mistyped => false,
            _ => constraint != Specs.NotOn(node.Id),
        });
}
