using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Finds the replicas whose service spec mounts a volume, whether or not they have a task. Pure.</summary>
/// <remarks>A mount's name may be a template, such as <c>data-{{.Task.Slot}}</c>, which cannot be inverted. This class
/// therefore guesses the replica's slot number, expands the mounts for it, and compares the names.</remarks>
internal sealed partial class MountingReplicas(StateSnapshot state, string ns)
{
    private Service[] Services => field ??=
    [
        .. state.Services.Values.Where(
            service => service.Namespace == ns && state.HasMounts(service.Spec) && !DetachedJobs.HasFinished(service)),
    ];

    /// <param name="volume">without a namespace prefix</param>
    /// <returns>for each replica, its service and all of its volume mounts</returns>
    public IEnumerable<(Service Service, ImmutableArray<VolumeMount> Mounts)> Of(string volume)
    {
        // The volume's records name the replicas that have used it, such as db.1.
        string[] knownUsers = [.. BackupCatalog.ActiveCopies(state, ns, volume).SelectMany(copy => copy.Slots)];
        var (name, slots) = (EngineNames.Of(ns, volume), GuessSlots([.. knownUsers, volume]));
        return from service in Services
               from slot in slots
               let mounts = VolumeMounts.WithPaths(state, service.Spec, service.Id, slot)
               where mounts.Any(mount => mount.Name == name && AppliesToSlot(mount, service, slot))
               select (service, mounts);

        // A name without {{.Task.Slot}} would match every guessed slot, even one that does not exist. For such a name,
        // accept only slot 1 and the slots that are known to use the volume.
        bool AppliesToSlot(VolumeMount mount, Service service, int slot) =>
            VolumeMounts.IsPerSlot(mount.Mount) || slot == 1 || knownUsers.Contains($"{service.Spec.Name}.{slot}");
    }

    /// <summary>Slot 1, and two slots for each number in the names: "data-2" may be slot 2 (<c>.Task.Slot</c>) or
    /// slot 3 (the zero-based <c>.Task.Ordinal</c>).</summary>
    private static int[] GuessSlots(string[] names) => names.SelectMany(text => Numbers().Matches(text))
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture))
        .SelectMany(number => new[] { number, number + 1 }).Append(1).Where(slot => slot > 0).Distinct().ToArray();

    [GeneratedRegex("[0-9]{1,9}")]
    private static partial Regex Numbers();
}
