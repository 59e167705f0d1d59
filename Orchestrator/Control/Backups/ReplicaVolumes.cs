using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>Recognizes the local volume of a database replica, which must not revert to older data. Pure.</summary>
internal static class ReplicaVolumes
{
    /// <summary>The backup policy dumps only one replica, or the service has a probe that finds the primary.</summary>
    public static bool IsReplicated(StateSnapshot state, Volume volume) =>
        new BackupCatalog(state).PolicyOf(volume.Namespace, volume.DisplayName) is { Settings.DumpsOneReplica: true }
        || new VolumeSiblings(state, volume.Namespace).ServicesOf(volume.DisplayName)
            .Any(service => ServiceOptions.Primary.Read(service.Spec.Labels) is not null);

    /// <summary>Also true if the service's other tasks have their own volumes, which may be shards instead.</summary>
    public static bool MayBeReplica(StateSnapshot state, Volume volume) =>
        IsReplicated(state, volume) || (volume.HostPath is null
            ? PeersOf(state, volume).Any()
            : PathCopies.ServicesOf(state, volume).Any(service => state.ReplicasOf(service) > 1
                && HostMount.AllOf(service.Spec).Any(mount => VolumeMounts.IsPerSlot(mount.Mount))));

    /// <summary>How to recover a lost replica. Starting the last replica empty would lose all the data.</summary>
    public static string Advice(StateSnapshot state, Volume volume)
    {
        var reset = $"swarmnet volume reset {EngineNames.Arguments(volume.Name)}";
        if (PeersOf(state, volume).Any(peer => state.Node(peer.NodeId) is { IsDown: false }))
            return $"let it start empty and copy the data from the other members: {reset}";
        var text = "first check where the data is left: no other member of its service is on a node that is up. If "
            + $"a member elsewhere has the data: {reset}";
        var catalog = new BackupCatalog(state);
        if (catalog.PolicyOf(volume.Namespace, volume.DisplayName) is not { } policy)
            return text;
        var backupName = catalog.BackupNameOf(volume.Namespace, volume.DisplayName);
        var arguments = BackupCatalog.Arguments(volume.Namespace, backupName);
        var preparation = policy.Settings.Command.IsEmpty ? "" : $"stop the clients, run {reset}, and then ";
        return $"{text}; otherwise restore the backup: {preparation}swarmnet volume restore {arguments}";
    }

    private static IEnumerable<Volume> PeersOf(StateSnapshot state, Volume volume)
    {
        var services = volume.Slots.Select(VolumeMounts.ServiceNameOf).ToHashSet();
        return state.ManagedVolumes.Where(other => other.IsActive && other.Namespace == volume.Namespace
            && (other.Owner is null || volume.Owner is not null) // each replica has its own image volumes
            && other.Slots.Except(volume.Slots).Select(VolumeMounts.ServiceNameOf).Any(services.Contains));
    }
}
