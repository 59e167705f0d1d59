using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Finds siblings: volumes that the same task writes to, and that are therefore backed up together. It examines service
/// specs as well as tasks, so it also works at zero replicas and for volumes that do not exist yet. Pure.
/// </summary>
/// <remarks>A volume has a copy on each node that stores it, which is active while tasks may mount it. A copy records
/// the slots (replicas, such as <c>db.1</c>) that use it. Volume names here are display names, without the namespace
/// prefix of Docker Engine names.</remarks>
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

    /// <summary>The siblings of the volume: the other writable local volumes of the tasks that write to it.</summary>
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

    /// <summary>The slots (replicas) whose spec mounts the volume, each with all its mounts.</summary>
    private IEnumerable<(Service Service, ImmutableArray<VolumeMount> Mounts)> SlotsMounting(string volume)
    {
        var (name, slots) = (EngineNames.Of(ns, volume), SlotsToTry(volume));
        return from service in Services
               from slot in slots
               let mounts = VolumeMounts.Of(service.Spec, service.Id, slot)
               where mounts.Any(mount => mount.Name == name && AppliesToSlot(mount, service, slot))
               select (service, mounts);

        // A name without {{.Task.Slot}} is the same in every slot, so it counts only for slot 1 and the recorded slots.
        bool AppliesToSlot(VolumeMount mount, Service service, int slot) => VolumeMounts.IsPerSlot(mount.Mount)
            || slot == 1 || RecordedSlots(volume).Contains($"{service.Spec.Name}.{slot}");
    }

    /// <summary>Guesses which slots may mount the volume: slot 1, and N and N + 1 for each number N in the volume's
    /// name or recorded slots. N may come from <c>.Task.Slot</c> or from the zero-based <c>.Task.Ordinal</c>.</summary>
    private int[] SlotsToTry(string volume) => RecordedSlots(volume).Append(volume)
        .SelectMany(text => Numbers().Matches(text))
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture))
        .SelectMany(number => new[] { number, number + 1 }).Append(1).Where(slot => slot > 0).Distinct().ToArray();

    private IEnumerable<string> RecordedSlots(string volume) =>
        BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => copy.Slots);

    [GeneratedRegex("[0-9]{1,9}")]
    private static partial Regex Numbers();
}
