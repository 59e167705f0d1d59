using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Finds the <c>VOLUME</c> paths of a task's images that have no mount, and so lose data. Pure.</summary>
internal static class UnmountedVolumes
{
    public static ImmutableArray<string> Of(TaskRecord task, InspectResult.Present inspected)
    {
        if (!task.IsPod && inspected.Container.AnonymousVolumes.IsEmpty)
            return [];
        var sidecarPaths = new PodView(task, inspected).StartedSidecars.SelectMany(
            sidecar => ImageVolumes.Unmounted(sidecar.Spec.Container, sidecar.Observed?.AnonymousVolumes ?? []));
        return
        [
            .. ImageVolumes.Unmounted(task.Assignment.Template.Container, inspected.Container.AnonymousVolumes)
                .Union(sidecarPaths).Take(ImageVolumes.MaxPaths),
        ];
    }
}
