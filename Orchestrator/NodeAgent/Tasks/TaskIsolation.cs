using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Keeps a task within its namespace. Only the agent knows the expanded names of all volumes. Pure.</summary>
internal static class TaskIsolation
{
    /// <param name="container">with templates expanded</param>
    /// <returns>the container with the engine's names for its volumes</returns>
    /// <exception cref="RuntimeException">Rejected: the task would reach another namespace</exception>
    public static ContainerSpec Apply(Assignment task, ContainerSpec container)
    {
        if (task is { Namespace.Length: > 0, Networks.IsEmpty: true, NodeNetwork: "" }
            && !Dependencies.Of(task.ServiceLabels, container.Labels).Any(dependency => dependency.Network))
            throw RuntimeException.Rejected(
                "the task has no network, and the cluster has no ingress network: attach the service to a network");
        return container.Mounts.IsEmpty
            ? container
            : container with { Mounts = [.. container.Mounts.Select(mount => InNamespace(task, mount))] };
    }

    private static Mount InNamespace(Assignment task, Mount mount)
    {
        // The managers have recorded such an anonymous volume for this namespace.
        var isKept = VolumeInventory.IsAnonymous(mount.Source)
            && task.RequiredVolumes.Any(volume => volume.EngineName == mount.Source);
        if (isKept || mount is not { Type: MountType.Volume, Source.Length: > 0 })
            return mount;
        var ns = task.Namespace;
        if (EngineNames.ProblemOf(ns, mount.Source) is { } problem)
            throw RuntimeException.Rejected($"volume at {mount.Target}: {problem}");
        return mount with { Source = EngineNames.Of(ns, mount.Source) };
    }
}
