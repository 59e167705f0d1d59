using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>The <c>doctor</c> check for <see cref="ImageVolumes"/>. Pure.</summary>
internal static class ImageVolumeDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => state.Tasks.Values
        .Where(task => task is { Desired: TaskState.Running, Status.ImageVolumes.IsEmpty: false })
        .DistinctBy(task => (task.ServiceId, task.Revision))
        .SelectMany(task => AnonymousVolumeWarnings.PathsOf(state, task), (task, path) => new Finding(
            Severity.Warn, "volumes", ImageVolumes.Problem(state.SpecOf(task), path), ImageVolumes.Risk,
            ImageVolumes.Remedy(state.SpecOf(task), path)))
        .Distinct().Take(MaxFindings);
}
