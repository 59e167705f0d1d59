namespace Orchestrator.Control.Volumes;

/// <summary>Finds the tasks that use each volume. The result is computed from the tasks, and not stored.</summary>
public sealed class VolumeUsers(StateSnapshot state)
{
    private ILookup<(string Name, NodeId? Node), ServiceTask> TasksByVolumeAndNode => field ??= (
        from service in state.Services.Values
        where state.HasMounts(service.Spec)
            || state.RevisionsOf(service.Id).Any(revision => revision.Spec.Template.HasMounts())
        from task in state.TasksOf(service.Id).Values.Concat(NextRunOf(service))
        where VolumeMounts.NeedsVolumes(task)
        from name in VolumeMounts.WithPaths(state, task).Select(mount => mount.Name).Distinct()
        select (Name: name, User: task)).ToLookup(use => (use.Name, use.User.NodeId), use => use.User);

    /// <summary>The tasks that mount the volume on its node, and the unscheduled ones that will.</summary>
    public IEnumerable<ServiceTask> UsersOf(Volume volume) => volume.IsActive // neither stale nor being removed
        ? TasksByVolumeAndNode[(volume.Name, volume.NodeId)]
            .Concat(TasksByVolumeAndNode[(volume.Name, null)].Where(task => WillUse(task, volume)))
        : [];

    /// <summary>The Docker volume was created, but its node now reports it as absent or replaced.</summary>
    public bool IsMissing(Volume volume) => volume is { IsCreated: true, IsFolder: false } && !AwaitsListing(volume)
        && state.Node(volume.NodeId)?.Description is { } node && HasCompleteInventory(node)
        && !VolumeReference.To(volume).Matches(node.Volumes?.Find(volume.EngineName));

    /// <summary>A node lists an anonymous volume only once it has an identity.</summary>
    internal static bool AwaitsListing(Volume volume) =>
        volume.IsUnlisted || (!volume.IsLabelled && VolumeInventory.IsAnonymous(volume.EngineName));

    /// <summary>Missing, and no other Docker volume has taken its name.</summary>
    public bool IsAbsent(Volume volume) =>
        IsMissing(volume) && state.Node(volume.NodeId)!.Description.Volumes?.Find(volume.EngineName) is null;

    /// <summary>Missing, or on a node that is down or was removed.</summary>
    public bool IsLost(Volume volume) => state.Node(volume.NodeId) is not { IsDown: false } || IsMissing(volume);

    private static bool HasCompleteInventory(NodeDescription node) =>
        node is { RuntimeError.Length: 0 } && node.Capabilities.HasFlag(AgentCapabilities.Volumes)
        && node.Volumes?.Volumes.Length != VolumeInventory.MaxVolumes; // a list of this length may be truncated

    /// <summary>An unscheduled task will use a volume that is bound like a local PersistentVolume, or that has the data
    /// of the task's replica (slot). The tasks of a global service use the volume on every node.</summary>
    private bool WillUse(ServiceTask task, Volume volume) => task.PinnedNode is null
        && (volume.Serves(state, task) || state.SpecOf(task).Mode.IsGlobal);

    /// <summary>Placeholder tasks for a cron job, which needs its volumes between its runs too.</summary>
    private static IEnumerable<ServiceTask> NextRunOf(Service service) =>
        ServiceOptions.Schedule.IsSet(service.Spec)
            ? Enumerable.Range(1, (int)Math.Max(1, service.Spec.Mode.TotalCompletions)).Select(slot => new ServiceTask
            {
                Id = default, ServiceId = service.Id, Revision = service.TemplateRevision, Slot = slot,
            })
            : [];

    /// <returns>the name or ID of a standalone container that mounts the copy; null if there is none</returns>
    public string? StandaloneUserOf(Volume copy) => state.AllNamespaces.Standalones.Values
        .Where(container => container.NodeId == copy.NodeId && container.Volumes.Contains(copy.EngineName))
        .Select(container => container.Name.Length > 0 ? container.Name : container.ContainerId).FirstOrDefault();
}
