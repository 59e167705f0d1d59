using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Finds siblings: volumes that the same task writes to, and that are therefore backed up together. Specs count as well
/// as tasks, so the result holds at zero replicas and for volumes that do not exist. Pure.
/// </summary>
/// <remarks>A copy is a volume on one node; it records its replicas (slots). Names have no namespace prefix.</remarks>
public sealed partial class VolumeSiblings(StateSnapshot state, string ns)
{
    private readonly BackupCatalog _catalog = new(state);

    private Service[] Services => field ??=
        [.. state.Services.Values.Where(service => service.Namespace == ns && service.Spec.Template.HasMounts())];

    /// <summary>The services whose current spec mounts the volume.</summary>
    public IEnumerable<Service> ServicesOf(string volume) =>
        SlotsMounting(volume).Select(slot => slot.Service).Distinct();

    /// <summary>The other volumes that those specs mount with it, read-only ones included.</summary>
    public IEnumerable<string> MountedWith(string volume) => SlotsMounting(volume).SelectMany(slot => slot.Mounts)
        .Select(mount => EngineNames.DisplayName(mount.Name)).Except([volume]);

    /// <summary>The other local volumes of the tasks that write to this one.</summary>
    public IEnumerable<string> Of(string volume)
    {
        var ofTasks = BackupCatalog.ActiveCopies(state, ns, volume)
            .Where(copy => state.Node(copy.NodeId) is { IsDown: false })
            .SelectMany(copy => VolumeHolds.UsersOf(state, copy)).Select(task => VolumeMounts.Of(state, task));
        var ofSpecs = SlotsMounting(volume).Select(slot => slot.Mounts);
        return ofTasks.Concat(ofSpecs).Select(WritableNames).Where(names => names.Contains(volume))
            .SelectMany(names => names).Concat(FormerSiblingsOf(volume))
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

    /// <summary>The other volumes that are backed up while the tasks are stopped for this copy's backup.</summary>
    public List<string> SavedWith(Volume copy) => Transitive(copy.DisplayName, name =>
        _catalog.PolicyOf(ns, name) is { Settings.Consistency: BackupConsistency.Stop }
        && BackupCatalog.ActiveCopies(state, ns, name) is [{ IsCreated: true } other]
        && other.NodeId == copy.NodeId);

    /// <summary>The volumes of a removed service still belong together: it may be deployed again.</summary>
    private IEnumerable<string> FormerSiblingsOf(string volume)
    {
        if (SlotsMounting(volume).Any())
            return [];
        var ofSlots = BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => state.VolumesOn(copy.NodeId)
            .Where(other => other.IsActive && other.Namespace == ns && other.Slots.Intersect(copy.Slots).Any()));
        // A volume that was reset or removed records no slots, so also take the volumes of its last backup.
        var last = _catalog.BackupsOf(ns, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);
        var ofLastRun = last is null ? [] : RunGroups.RunsOf(state, last);
        return ofSlots.Select(copy => copy.DisplayName).Union(ofLastRun.Select(run => run.Volume))
            .Where(other => !SlotsMounting(other).Any());
    }

    private static string[] WritableNames(ImmutableArray<VolumeMount> mounts) => mounts
        .Where(entry => !entry.Mount.ReadOnly && VolumeMounts.IsLocal(entry.Mount))
        .Select(entry => EngineNames.DisplayName(entry.Name)).ToArray();

    /// <summary>The slots (replicas) whose spec mounts the volume, each with all its mounts.</summary>
    private IEnumerable<(Service Service, ImmutableArray<VolumeMount> Mounts)> SlotsMounting(string volume)
    {
        var (name, slots) = (EngineNames.Of(ns, volume), CandidateSlots(volume));
        return from service in Services
               from slot in slots
               let mounts = VolumeMounts.Of(service.Spec, service.Id, slot)
               where mounts.Any(mount => mount.Name == name && Counts(mount, service, slot))
               select (service, mounts);

        // If a mount's name does not depend on the slot, only slot 1 and the slots recorded in a copy count.
        bool Counts(VolumeMount mount, Service service, int slot) => VolumeMounts.IsPerSlot(mount.Mount) || slot == 1
            || RecordedSlots(volume).Contains($"{service.Spec.Name}.{slot}");
    }

    /// <summary>Slot 1, and each number in the names: it may be .Task.Slot, or .Task.Ordinal (one less).</summary>
    private int[] CandidateSlots(string volume) => RecordedSlots(volume).Append(volume)
        .SelectMany(text => Numbers().Matches(text))
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture))
        .SelectMany(number => new[] { number, number + 1 }).Append(1).Where(slot => slot > 0).Distinct().ToArray();

    private IEnumerable<string> RecordedSlots(string volume) =>
        BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => copy.Slots);

    [GeneratedRegex("[0-9]{1,9}")]
    private static partial Regex Numbers();
}
