using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>The <c>doctor</c> check for <see cref="ImageVolumes"/>. Pure.</summary>
internal static class ImageVolumeDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => state.Tasks.Values
        .Where(task => task is { Desired: TaskState.Running, Status.ImageVolumes.IsEmpty: false })
        .DistinctBy(task => (task.ServiceId, task.Revision))
        .SelectMany(task => task.Status.ImageVolumes, (task, path) => FindingOf(state.SpecOf(task), path))
        .Distinct().Take(MaxFindings);

    private static Finding FindingOf(ServiceSpec spec, string path) => new(
        Severity.Warn, "volumes", ImageVolumes.Problem(spec, path), ImageVolumes.Risk, ImageVolumes.Remedy(spec, path));
}
