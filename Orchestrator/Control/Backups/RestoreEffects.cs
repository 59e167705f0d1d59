using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Describes the side effects of restoring a volume from files or from a database dump. A "copy" is the
/// volume's instance on one node. A restore usually writes a new copy, and keeps the old one as stale. Pure.</summary>
public static class RestoreEffects
{
    /// <summary>The other volumes that the same tasks mount. A file restore also restores those that were saved in the
    /// same cold backup, which means during the same stop of the tasks.</summary>
    public static string[] SiblingsOf(StateSnapshot state, BackupRun run) =>
        run.SkipsSiblingVolumes || !run.Settings.Command.IsEmpty || state.Format < Formats.DataSafety
            ? []
            : [.. new VolumeSiblings(state, run.Namespace).Transitive(run.Volume, _ => true)];

    /// <summary>Warnings for the API response, because a client may not wait for the restore to finish.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupRun run) =>
        SiblingsOf(state, run) is { Length: > 0 } siblings
            ? RisksOf(state, run).Prepend(
                $"if they were saved in the same stop, these volumes are restored too: {string.Join(", ", siblings)}")
            : RisksOf(state, run);

    public static IEnumerable<string> RisksOf(StateSnapshot state, BackupRun run)
    {
        var isDump = !run.Settings.Command.IsEmpty; // a backup of files has no command
        if (isDump && !run.LoadsIntoNewVolume)
        {
            var policy = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume);
            yield return "the dump overwrites the data in the running task, because the volume is replicated or cannot "
                + "be copied alone, so stop its clients"
                + (policy?.Settings.Command.IsEmpty == false ? ". The present data is dumped first" : "");
        }
        var hasVolumePerReplica = run.Replica is not null;
        if (hasVolumePerReplica || run.NodeId is not { } id || state.Node(id) is not { } target)
            yield break; // the remaining risks concern a single volume on a known target node
        var copies = BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume);
        if (copies is [var replica] && ReplicaVolumes.MayBeReplica(state, replica))
            yield return $"volume {run.Volume} belongs to one of several replicas, and only that one returns to older "
                + "data. This can damage software that replicates its data";
        else if (!isDump && PeerOf(state, run) is { } peer)
            yield return $"if the service of volume {run.Volume} replicates its data with {peer.Spec.Name}, a return "
                + "to older data can damage it: let it start empty instead, with swarmnet volume reset";
        if (run.LoadsIntoNewVolume && copies is [var replaced])
            foreach (var risk in RisksOfNewVolume(state, run, replaced, target))
                yield return risk;
        if (new RestoreTargets(state, run.Namespace, run.Volume).SchedulingProblemOn(target) is { } rejection)
            yield return $"the volume's tasks will wait after the restore, because {rejection}";
        foreach (var copy in copies)
            if (CurrentCopies.OlderNodeWarning(state.Node(copy.NodeId), copy.Name) is { } versionSkewWarning)
                yield return versionSkewWarning;
    }

    /// <summary>Whether the load of a dump may change data of which the restore keeps no copy: it runs in place, or its
    /// task has other data, such as a tablespace.</summary>
    internal static bool OverwritesData(StateSnapshot state, BackupRun run) => !run.LoadsIntoNewVolume
        || (run.CopiesFiles && BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume).Any(copy =>
            LoadReadiness.WriterOf(state, copy) is { } writer && OtherDataOf(state, writer, copy).Any()));

    /// <summary>The task's other mounts that a load may change, and of which a restore makes no copy.</summary>
    internal static IEnumerable<Mount> OtherDataOf(StateSnapshot state, ServiceTask task, Volume copy) =>
        WritableMounts.Of(state.SpecOf(task).Template).Where(mount => MountSources.IsData(mount.Source))
            .Except(VolumeMounts.Of(state, task).Where(named => named.Name == copy.Name).Select(named => named.Mount));

    private static IEnumerable<string> RisksOfNewVolume(StateSnapshot state, BackupRun run, Volume old, Node target)
    {
        // The new volume may start with the old files. A temporary service loads the dump into an unused volume.
        var dropsFiles = !run.CopiesFiles && !run.UsesTemporaryService;
        if (dropsFiles && state.Node(old.NodeId) is { IsDown: false } && !new VolumeUsers(state).IsMissing(old))
            yield return "the new copy gets only what the dump has. The present files stay as a stale copy";
        if (run.CopiesFiles && LoadReadiness.WriterOf(state, old) is { } writer)
            foreach (var mount in OtherDataOf(state, writer, old))
                yield return $"the restore has no copy of {mount.Source}, so a failure does not undo what the load "
                    + "writes there. If the volume has a dump command, the present data is dumped first";
        if (LoadReadiness.WriterOf(state, old) is { } loadingTask && UsesHostNetwork(state.SpecOf(loadingTask), target))
            yield return $"task {state.NameOf(loadingTask)} may listen on the address of node "
                + $"{target.Description.Hostname} while the dump is loaded: stop the clients that connect there";
    }

    private static Service? PeerOf(StateSnapshot state, BackupRun run) => new VolumeSiblings(state, run.Namespace)
        .ServicesOf(run.Volume).SelectMany(service => DatabasePeers.OthersOf(state, service)).FirstOrDefault();

    private static bool UsesHostNetwork(ServiceSpec spec, Node node) =>
        !node.Description.RunsContainers // the node runs tasks as host processes
        || spec.Template.Networks.Any(attachment => attachment.Network == NodeNetworks.Host);
}
