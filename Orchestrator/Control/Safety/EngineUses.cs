using Orchestrator.Control.Images;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Safety;

/// <summary>Responds to a node that is about to remove volumes or images, or to mount volumes, for a Docker client. The
/// response lists what services still need, and the Docker volume that has each mount's current data. Pure.</summary>
public static class EngineUses
{
    public static EngineUseRequest ForRemoval(IEnumerable<string> volumes) => new() { RemovedVolumes = [.. volumes] };

    public static EngineUseRequest ForMount(IEnumerable<string> volumes) => new() { MountedVolumes = Named(volumes) };

    /// <summary>An anonymous volume has one copy, so mounting it needs no response from the managers.</summary>
    private static ImmutableArray<string> Named(IEnumerable<string> volumes) =>
        [.. volumes.Where(name => !VolumeInventory.IsAnonymous(name))];

    /// <param name="state">includes all namespaces, because they share the engine</param>
    public static EngineUse Of(StateSnapshot state, Node node, EngineUseRequest request)
    {
        var inUse = new InUse(state);
        var references = request.IsForced ? inUse.VolumesUnlessScaledToZero : inUse.Volumes;
        // A kept image volume has a name in the cluster, although Docker counts it as anonymous.
        var named = request.KeepsNamedVolumes ? state.VolumesOn(node.Id) : [];
        return new EngineUse
        {
            KeptVolumes = StringMap.Empty.SetItems(
                from volumeToRemove in request.RemovedVolumes
                let reasonToKeep = references.RejectionFor(node, volumeToRemove)
                where reasonToKeep is not null
                select KeyValuePair.Create(volumeToRemove, reasonToKeep)).SetItems(
                from copy in named.IntersectBy(request.RemovedVolumes, copy => copy.EngineName)
                select KeyValuePair.Create(copy.EngineName, $"it has the data of volume {copy.DisplayName}")),
            Images = request.RemovesImages ? [.. inUse.Images()] : [],
            IdleImages = request.RemovesImages ? [.. IdleImages(state)] : [],
            Mounts = [.. request.MountedVolumes.Select(name => CurrentCopies.On(state, node.Id, name))],
            VolumeRecords = request.ListsVolumeRecords ? DeletedVolumes.RecordsOn(state, node) : StringMap.Empty,
        };
    }

    /// <summary>Images of cron jobs and of services without tasks, unless a running service also uses them. No
    /// container protects these images, so the node archives those that it could not pull again.</summary>
    private static IEnumerable<string> IdleImages(StateSnapshot state) => ImageCatalog.CurrentUses(state)
        .GroupBy(use => use.Image.Split('@')[^1], StringComparer.Ordinal) // by digest
        .Where(uses => uses.Where(use => !use.Service.Spec.Mode.IsJob).All(use => IsIdle(state, use.Service)))
        .SelectMany(uses => uses.Where(use => IsIdle(state, use.Service)).Select(use => use.Image)).Distinct();

    private static bool IsIdle(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.IsJob)
            return ServiceOptions.Schedule.Of(service.Spec).Length > 0;
        var mayAutoscaleToZero = AutoscaleOptions.Of(service.Spec)?.Clamp(0) == 0;
        return mayAutoscaleToZero || InUse.IsScaledToZero(service) || WaitsForNode(state, service);
    }

    /// <summary>Each task is on a drained node, where it is about to stop, or cannot be scheduled.</summary>
    private static bool WaitsForNode(StateSnapshot state, Service service)
    {
        var tasks = state.ActiveTasksOf(service.Id).ToList();
        return tasks.Count > 0 && tasks.TrueForAll(task => task.NodeId is { } node
            ? state.Node(node) is { Spec.Availability: Availability.Drain }
            : task.Status.Error.Length > 0);
    }
}
