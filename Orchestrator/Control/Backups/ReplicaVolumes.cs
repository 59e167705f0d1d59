using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Backups;

/// <summary>Recognizes the volumes of replicated software, whose members must not return to older data. Pure.</summary>
internal static class ReplicaVolumes
{
    /// <summary>A role probe or the backup policy says that its service replicates the data.</summary>
    public static bool IsReplicated(StateSnapshot state, Volume copy) =>
        new BackupCatalog(state).PolicyOf(copy.Namespace, copy.PlainName) is { Settings.DumpsOneMember: true }
        || new VolumeSiblings(state, copy.Namespace).ServicesOf(copy.PlainName)
            .Any(service => ServiceOptions.Primary.Read(service.Spec.Labels) is not null);

    /// <summary>Other slots of its service have data of their own. They may be replicas or shards.</summary>
    public static bool IsMember(StateSnapshot state, Volume copy)
    {
        var services = copy.Slots.Select(ServiceOf).ToHashSet();
        return IsReplicated(state, copy) || state.Volumes.Values
            .Where(other => other.IsActive && other.Namespace == copy.Namespace).SelectMany(other => other.Slots)
            .Any(slot => services.Contains(ServiceOf(slot)) && !copy.Slots.Contains(slot));
    }

    public static string Advice(Volume copy) => "let it start empty and copy the data from the other members: "
        + $"swarmnet volume reset {EngineNames.Arguments(copy.Name)}";

    private static string ServiceOf(string slot) => slot[..slot.LastIndexOf('.')];
}
