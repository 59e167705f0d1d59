using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Finds a volume's consistency group: its siblings, which the same task writes to, are backed up with it.
/// Service specs are examined too, so this works at zero replicas and for volumes that do not exist yet.</summary>
/// <remarks>Pure. A volume has a copy on each node that stores it, which is active while tasks may mount it. A copy
/// records the slots (replicas, such as <c>db.1</c>) that use it. Volume names here have no namespace prefix.</remarks>
public sealed class VolumeSiblings(StateSnapshot state, string ns)
{
    private readonly BackupCatalog _catalog = new(state);
    private readonly MountingReplicas _replicas = new(state, ns);

    public IEnumerable<Service> ServicesOf(string volume) =>
        _replicas.Of(volume).Select(replica => replica.Service).Distinct();

    /// <summary>All other volumes of the specs that mount this one. Unlike siblings, they may be read-only.</summary>
    public IEnumerable<string> MountedWith(string volume) => _replicas.Of(volume).SelectMany(replica => replica.Mounts)
        .Select(mount => EngineNames.DisplayName(mount.Name)).Except([volume]);

    /// <summary>The siblings according to the current tasks, the service specs, and a removed service.</summary>
    public IEnumerable<string> Of(string volume)
    {
        var tasks = BackupCatalog.ActiveCopies(state, ns, volume)
            .Where(copy => state.Node(copy.NodeId) is { IsDown: false })
            .SelectMany(copy => VolumeLocks.UsersOf(state, copy));
        var ofTasks = tasks.SelectMany(task => WrittenTogether(volume, VolumeMounts.WithPaths(state, task)));
        var ofSpecs = _replicas.Of(volume).SelectMany(replica => WrittenTogether(volume, replica.Mounts));
        var ofRemovedService = IsMounted(volume) ? [] : FormerSiblingsOf(volume).Where(name => !IsMounted(name));
        var nested = BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => NestedPaths.Around(state, copy));
        return ofTasks.Concat(ofSpecs).Concat(ofRemovedService).Except(nested.Select(copy => copy.DisplayName))
            .Except([volume]).Order(StringComparer.Ordinal);
    }

    /// <summary>The siblings, their siblings and so on, following only the volumes that the filter includes.</summary>
    public List<string> Transitive(string volume, Func<string, bool> includes)
    {
        List<string> found = [volume];
        HashSet<string> seen = [volume];
        for (var i = 0; i < found.Count; i++)
            found.AddRange([.. Of(found[i]).Where(name => seen.Add(name) && includes(name))]);
        return found[1..];
    }

    /// <summary>The transitive siblings on the copy's node whose backup policy also stops the tasks.</summary>
    public List<string> BackedUpWith(Volume copy) => Transitive(copy.DisplayName, name =>
        _catalog.PolicyOf(ns, name) is { Settings.Consistency: BackupConsistency.Stop }
        && BackupCatalog.ActiveCopies(state, ns, name) is [{ IsCreated: true } other]
        && other.NodeId == copy.NodeId);

    /// <summary>For two volumes that were saved together: one is the volume of an image, which has no active copy and
    /// so no mount, and its service still mounts the other.</summary>
    public bool AreLinkedByImage(string first, string second) =>
        IsOfImageOf(first, second) || IsOfImageOf(second, first);

    private bool IsOfImageOf(string image, string named) => !IsMounted(image) && ServicesOf(named).Any(service =>
        image.StartsWith($"{service.Spec.Name}.", StringComparison.Ordinal) && KeptVolumes.ApplyTo(state, service)
        && state.CopiesOf(EngineNames.Of(ns, image)).All(copy => copy is { Owner: not null, IsActive: false }));

    private bool IsMounted(string volume) => _replicas.Of(volume).Any();

    /// <summary>The volumes of a removed service remain siblings, because the service may be deployed again.</summary>
    private IEnumerable<string> FormerSiblingsOf(string volume)
    {
        var ofSameSlot = BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => state.VolumesOn(copy.NodeId)
            .Where(other => other.IsActive && other.Namespace == ns && other.Slots.Intersect(copy.Slots).Any())
            .Where(other => other.HostPath is null || _catalog.PolicyOf(ns, other.DisplayName) is not null));
        // A volume that was reset or removed records no slots, so also take the volumes of its last backup.
        var lastBackup = _catalog.LastSuccessOf(ns, volume) is { } last ? RunGroups.RunsOf(state, last) : [];
        return ofSameSlot.Select(copy => copy.DisplayName).Union(lastBackup.Select(run => run.Volume));
    }

    /// <returns>the writable local volumes among one task's mounts; none unless the volume is one of them</returns>
    private static string[] WrittenTogether(string volume, ImmutableArray<VolumeMount> mounts)
    {
        var writable = mounts.Where(mount => !mount.Mount.ReadOnly)
            .Where(mount => VolumeMounts.IsLocal(mount.Mount) || mount.IsPath)
            .Select(mount => EngineNames.DisplayName(mount.Name)).ToArray();
        return writable.Contains(volume) ? writable : [];
    }
}
