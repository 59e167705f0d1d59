using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>Describes the side effects of restoring a volume from files or from a database dump. Pure.</summary>
public static class RestoreEffects
{
    /// <summary>The other volumes of the same tasks, which the restore may replace too.</summary>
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
        var overwritesWithDump = run is { Settings.Command.IsEmpty: false, LoadsIntoNewVolume: false };
        if (overwritesWithDump)
        {
            var policy = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume);
            yield return "the dump overwrites the data in the running task, because the volume is replicated or cannot "
                + "be copied" + (policy?.Settings.Command.IsEmpty == false ? ". The present data is dumped first" : "");
        }
        if (run.Replica is not null || run.NodeId is not { } id || state.Node(id) is not { } target)
            yield break; // the remaining risks concern a single volume on a known target node
        var copies = BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume);
        if (copies is [var replica] && ReplicaVolumes.MayBeReplica(state, replica))
            yield return $"volume {run.Volume} belongs to one of several replicas, and only that one returns to older "
                + "data. This can damage software that replicates its data";
        if (run.LoadsIntoNewVolume && copies is [var replaced])
            foreach (var risk in DumpLoadRisks(state, run, replaced, target))
                yield return risk;
        if (new RestoreTargets(state, run.Namespace, run.Volume).SchedulingProblemOn(target) is { } rejection)
            yield return $"the volume's tasks will wait after the restore, because {rejection}";
        foreach (var copy in copies)
            if (CurrentCopies.OlderNodeWarning(state.Node(copy.NodeId), copy.Name) is { } warning)
                yield return warning;
    }

    /// <summary>The risks of loading a dump into a node's new copy of the volume, replacing the present one.</summary>
    private static IEnumerable<string> DumpLoadRisks(StateSnapshot state, BackupRun run, Volume present, Node target)
    {
        var dropsFiles = !run.CopiesFiles && !run.UsesTemporaryService;
        if (dropsFiles && state.Node(present.NodeId) is { IsDown: false } && !new VolumeUsers(state).IsMissing(present))
            yield return "the new copy gets only what the dump has. The present files stay as a stale copy";
        if (LoadReadiness.WriterOf(state, present) is { } writer && UsesHostNetwork(state.SpecOf(writer), target))
            yield return $"task {state.NameOf(writer)} may listen on the address of node "
                + $"{target.Description.Hostname} while the dump is loaded: stop the clients that connect there";
    }

    private static bool UsesHostNetwork(ServiceSpec spec, Node node) =>
        !node.Description.RunsContainers || spec.Template.Networks.Any(joined => joined.Network == NodeNetworks.Host);
}
