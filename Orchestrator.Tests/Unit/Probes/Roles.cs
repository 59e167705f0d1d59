using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Probes;

/// <summary>Role probes on a <see cref="ControlPlane"/>.</summary>
internal static class Roles
{
    public static ServiceSpec Probed(ServiceSpec spec) =>
        spec with { Labels = spec.Labels.Add("swarmnet.primary.http", ":8008/primary") };

    public static void ReportRole(this ControlPlane plane, ServiceTask task, bool isPrimary = true)
    {
        var status = plane.State.Task(task.Id)!.Status with { IsPrimary = isPrimary };
        var report = new ReportedStatus(task.NodeId!.Value, new() { TaskId = task.Id, Status = status });
        plane.Apply([.. StatusDecision.Decide(plane.State, [report], plane.Now)]);
    }
}
