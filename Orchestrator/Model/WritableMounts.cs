namespace Orchestrator.Model;

/// <summary>Mounts through which two tasks can write to the same files.</summary>
public static class WritableMounts
{
    /// <summary>Anonymous volumes and tmpfs mounts belong to one task, so they are left out.</summary>
    public static IEnumerable<Mount> Of(ContainerSpec container) => container.Mounts
        .Where(mount => mount is { Type: MountType.Volume or MountType.Bind, ReadOnly: false, Source.Length: > 0 });

    /// <summary>Whether a task must not run beside its predecessor.</summary>
    /// <param name="order">as the service asked for it; null when it did not</param>
    public static bool NeedSingleWriter(ContainerSpec container, UpdateOrder? order) =>
        order != UpdateOrder.StartFirst && !container.Mounts.IsEmpty && Of(container).Any();
}
