using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Collects the image volumes for a task's status. Pure.</summary>
internal static class ReportedImageVolumes
{
    /// <summary>A volume that was reported stays in the status, even if its container has vanished. A write stays too,
    /// because the evidence for some writes ends with a restart of both the container and the daemon.</summary>
    /// <param name="found">without an inspection</param>
    public static ImmutableArray<ImageVolume> Of(
        TaskRecord task, InspectResult observed, ImmutableArray<ImageVolume> found)
    {
        var (main, known) = ((observed as InspectResult.Present)?.Container.Volumes ?? [], task.Status.Volumes);
        if (main.IsEmpty && found.IsEmpty && observed.PodContainers is null)
            return known;
        var sidecars = (observed.PodContainers ?? []).Where(container =>
            task.Assignment.Template.PodContainer(container.NameInPod) is { Kind: PodContainerKind.Sidecar });
        return
        [
            .. known.Concat(found.Concat(main).Concat(sidecars.SelectMany(container => container.Volumes))
                    .Where(volume => IsReported(task.Assignment, volume)))
                .GroupBy(volume => volume.EngineName).Select(reports => reports.MaxBy(volume => volume.IsWritten)!)
                .Take(ImageVolumes.MaxCount),
        ];
    }

    /// <summary>Other disposable volumes are reported too, which shows that the task has started without a kept copy.
    /// </summary>
    private static bool IsReported(Assignment task, ImageVolume volume)
    {
        var container = task.Template.PodContainer(volume.Container)?.Container ?? task.Template.Container;
        return ImageVolumes.MountAt(container, volume.Path) is { Source: "" } stated
            ? task is { ReportsStatedVolumes: true, KeepsImageVolumes: true } && ImageVolumes.IsUnnamed(stated)
            : task.Data.OfUnnamed(volume.Container, volume.Path).BackingRow != MountRow.Temporary;
    }
}
