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

    /// <summary>Whether a task may start only after its predecessor has stopped. An explicit start-first order lifts
    /// this rule, except for databases.</summary>
    /// <param name="order">the update order that the service specifies, or null</param>
    public static bool NeedSingleWriter(TaskTemplate template, UpdateOrder? order) =>
        template.HasMounts() && (order != UpdateOrder.StartFirst || DatabaseImages.IsDatabase(template.Container))
        && Of(template).Any();
}
