using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Finds a volume's consistency group: its siblings, which the same task writes to, are backed up with it.
/// Service specs are examined too, so this works at zero replicas and for volumes that do not exist yet.</summary>
/// <remarks>Pure. A volume has a copy on each node that stores it, which is active while tasks may mount it. A copy
/// records the slots (replicas, such as <c>db.1</c>) that use it. Volume names here have no namespace prefix.</remarks>
public sealed partial class VolumeSiblings(StateSnapshot state, string ns)
{
    private readonly BackupCatalog _catalog = new(state);

    private Service[] Services => field ??=
        [.. state.Services.Values.Where(service => service.Namespace == ns && service.Spec.Template.HasMounts())];

    public IEnumerable<Service> ServicesOf(string volume) =>
        SlotsMounting(volume).Select(slot => slot.Service).Distinct();

    /// <summary>All other volumes of the specs that mount this one. Unlike siblings, they may be read-only.</summary>
    public IEnumerable<string> MountedWith(string volume) => SlotsMounting(volume).SelectMany(slot => slot.Mounts)
        .Select(mount => EngineNames.DisplayName(mount.Name)).Except([volume]);

    public IEnumerable<string> Of(string volume)
    {
        var taskMounts = BackupCatalog.ActiveCopies(state, ns, volume)
            .Where(copy => state.Node(copy.NodeId) is { IsDown: false })
            .SelectMany(copy => VolumeLocks.UsersOf(state, copy)).Select(task => VolumeMounts.Of(state, task));
        var specMounts = SlotsMounting(volume).Select(slot => slot.Mounts);
        return taskMounts.Concat(specMounts).Select(WritableNames).Where(names => names.Contains(volume))
            .SelectMany(names => names).Concat(SiblingsFromRemovedService(volume))
            .Where(name => name != volume).Distinct().Order(StringComparer.Ordinal);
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

    /// <summary>The volumes of a removed service remain siblings, because the service may be deployed again.</summary>
    private IEnumerable<string> SiblingsFromRemovedService(string volume)
    {
        if (SlotsMounting(volume).Any())
            return [];
        var sameSlot = BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => state.VolumesOn(copy.NodeId)
            .Where(other => other.IsActive && other.Namespace == ns && other.Slots.Intersect(copy.Slots).Any()));
        // A volume that was reset or removed records no slots, so also take the volumes of its last backup.
        var last = _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);
        var backedUpTogether = last is null ? [] : RunGroups.RunsOf(state, last); // one run per volume
        return sameSlot.Select(copy => copy.DisplayName).Union(backedUpTogether.Select(run => run.Volume))
            .Where(other => !SlotsMounting(other).Any());
    }

    private static string[] WritableNames(ImmutableArray<VolumeMount> mounts) => mounts
        .Where(mount => !mount.Mount.ReadOnly && VolumeMounts.IsLocal(mount.Mount))
        .Select(mount => EngineNames.DisplayName(mount.Name)).ToArray();

    private IEnumerable<(Service Service, ImmutableArray<VolumeMount> Mounts)> SlotsMounting(string volume)
    {
        var (name, slots) = (EngineNames.Of(ns, volume), CandidateSlots(volume));
        return from service in Services
               from slot in slots
               let mounts = VolumeMounts.Of(service.Spec, service.Id, slot)
               where mounts.Any(mount => mount.Name == name && AppliesToSlot(mount, service, slot))
               select (service, mounts);

        // A name without {{.Task.Slot}} would match every guessed slot, even one that does not exist. For such a name,
        // accept only slot 1 and the slots that are known to use the volume.
        bool AppliesToSlot(VolumeMount mount, Service service, int slot) => VolumeMounts.IsPerSlot(mount.Mount)
            || slot == 1 || RecordedSlots(volume).Contains($"{service.Spec.Name}.{slot}");
    }

    /// <summary>A name template cannot be inverted, so this guesses slots from the numbers in the name and the recorded
    /// slots. "data-2" may be slot 2 (<c>.Task.Slot</c>) or slot 3 (the zero-based <c>.Task.Ordinal</c>).</summary>
    private int[] CandidateSlots(string volume) => RecordedSlots(volume).Append(volume)
        .SelectMany(text => Numbers().Matches(text))
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture))
        .SelectMany(number => new[] { number, number + 1 }).Append(1).Where(slot => slot > 0).Distinct().ToArray();

    private IEnumerable<string> RecordedSlots(string volume) =>
        BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => copy.Slots);

    [GeneratedRegex("[0-9]{1,9}")]
    private static partial Regex Numbers();
}
