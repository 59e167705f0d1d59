using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Finds the volumes that one task writes to. Specs count as well as tasks, so the result holds at zero replicas and
/// for volumes that do not exist. All names are plain. Pure.
/// </summary>
internal sealed partial class VolumeSiblings(StateSnapshot state, string space)
{
    private readonly BackupCatalog _catalog = new(state);

    private Service[] Services => field ??=
        [.. state.Services.Values.Where(service => service.Namespace == space && service.Spec.Template.HasMounts())];

    /// <summary>The services whose current spec mounts the volume.</summary>
    public IEnumerable<Service> ServicesOf(string volume) => SlotsOf(volume).Select(slot => slot.Service).Distinct();

    /// <summary>The other volumes that those specs mount with it, read-only ones included.</summary>
    public IEnumerable<string> MountedWith(string volume) => SlotsOf(volume).SelectMany(slot => slot.Mounts)
        .Select(mount => EngineNames.Plain(mount.Name)).Except([volume]);

    /// <summary>The other local volumes of the tasks that write to this one.</summary>
    public IEnumerable<string> Of(string volume) => BackupCatalog.ActiveCopies(state, space, volume)
        .Where(copy => state.Node(copy.NodeId) is { IsDown: false })
        .SelectMany(copy => VolumeHolds.UsersOf(state, copy)).Select(task => VolumeMounts.Of(state, task))
        .Concat(SlotsOf(volume).Select(slot => slot.Mounts))
        .Select(mounts => mounts.Where(one => !one.Mount.ReadOnly && VolumeMounts.IsLocal(one.Mount))
            .Select(one => EngineNames.Plain(one.Name)).ToArray())
        .Where(names => names.Contains(volume)).SelectMany(names => names).Concat(FormerSiblingsOf(volume))
        .Where(name => name != volume).Distinct().Order(StringComparer.Ordinal);

    /// <summary>The siblings that pass the test, their siblings that do, and so on.</summary>
    public List<string> Connected(string volume, Func<string, bool> includes)
    {
        List<string> found = [volume];
        HashSet<string> seen = [volume];
        for (var at = 0; at < found.Count; at++)
            found.AddRange([.. Of(found[at]).Where(name => seen.Add(name) && includes(name))]);
        return found[1..];
    }

    /// <summary>The other volumes that a backup of this copy saves in the same stop.</summary>
    public List<string> SavedWith(Volume copy) => Connected(copy.PlainName, name =>
        _catalog.PolicyOf(space, name) is { Settings.Consistency: BackupConsistency.Stop }
        && BackupCatalog.ActiveCopies(state, space, name) is [{ IsCreated: true } other]
        && other.NodeId == copy.NodeId);

    /// <summary>The volumes of a removed service still belong together: it may be deployed again.</summary>
    private IEnumerable<string> FormerSiblingsOf(string volume)
    {
        if (SlotsOf(volume).Any())
            return [];
        var ofSlots = BackupCatalog.ActiveCopies(state, space, volume).SelectMany(copy => state.VolumesOn(copy.NodeId)
            .Where(other => other.IsActive && other.Namespace == space && other.Slots.Intersect(copy.Slots).Any()));
        // A volume that was reset or removed has no slots.
        var last = _catalog.BackupsOf(space, volume).LastOrDefault(run => run.Phase == BackupPhase.Succeeded);
        var ofLastSet = last is null ? [] : RunGroups.MembersOf(state, last);
        return ofSlots.Select(copy => copy.PlainName).Union(ofLastSet.Select(run => run.Volume))
            .Where(other => !SlotsOf(other).Any());
    }

    private IEnumerable<(Service Service, ImmutableArray<VolumeMount> Mounts)> SlotsOf(string volume)
    {
        var name = EngineNames.Of(space, volume);
        // A template puts the slot, or the ordinal before it, into the name.
        var slots = BackupCatalog.ActiveCopies(state, space, volume).SelectMany(copy => copy.Slots).Append(volume)
            .SelectMany(text => Numbers().Matches(text))
            .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture))
            .SelectMany(number => new[] { number, number + 1 }).Append(1).Where(slot => slot > 0).Distinct().ToArray();
        return from service in Services
               from slot in slots
               let mounts = VolumeMounts.Of(service.Spec, service.Id, slot)
               where mounts.Any(mount => mount.Name == name
                   && (VolumeMounts.IsPerSlot(mount.Mount) || slot == 1 || HasSlot(service, slot)))
               select (service, mounts);

        bool HasSlot(Service service, int slot) => BackupCatalog.ActiveCopies(state, space, volume)
            .Any(copy => copy.Slots.Contains($"{service.Spec.Name}.{slot}"));
    }

    [GeneratedRegex("[0-9]{1,9}")]
    private static partial Regex Numbers();
}
