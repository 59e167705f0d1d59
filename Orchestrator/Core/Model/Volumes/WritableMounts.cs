namespace Orchestrator.Core.Model;

/// <summary>Mounts through which two tasks can write to the same files.</summary>
public static class WritableMounts
{
    /// <summary>Anonymous volumes, scratch volumes and tmpfs mounts belong to one task, so they are left out.</summary>
    public static IEnumerable<Mount> Of(ContainerSpec container) => container.Mounts
        .Where(mount => mount is { Type: MountType.Volume or MountType.Bind, ReadOnly: false, Source.Length: > 0 }
            && !mount.IsScratch());

    public static IEnumerable<Mount> Of(TaskTemplate template) =>
        template.Pod is null ? Of(template.Container) : template.AllContainers().SelectMany(Of);

    public static bool Exist(TaskTemplate template) => template.HasMounts() && Of(template).Any();
}
