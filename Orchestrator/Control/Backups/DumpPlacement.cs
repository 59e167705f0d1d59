using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Decides where a restore loads a database dump. A copy is the Docker volume on one node. Pure.</summary>
/// <remarks>The first case that applies is used:
/// 1. Into an empty new copy, if the current copy is lost, or the user abandons it with <c>--node</c>.
/// 2. Into a new copy that starts with the current files (staging), so that a failure can be undone. The task's other
///    volumes are copied with it where that is possible. They never prevent staging.
/// 3. In place, into the running database, if staging is not possible.</remarks>
internal sealed class DumpPlacement(StateSnapshot state, BackupRun run, RestoreTargets nodes, RestoreOptions options)
{
    private readonly VolumeUsers _users = new(state);

    /// <param name="copies">the copies that the volume's tasks mount now</param>
    public BackupRun Place(Volume[] copies)
    {
        if (copies is [var copy] && _users.IsLost(copy))
            return IntoEmptyCopy(copy);
        if (options.Node is null)
            return OnCurrentNode(copies.FirstOrDefault() ?? throw VolumeErrors.NotFound(run.Volume));
        // The current data may be abandoned only if no ready task uses it.
        if (copies is [var abandoned] && !_users.UsersOf(abandoned).Any(task => task.Status.IsServing))
            return IntoEmptyCopy(abandoned);
        throw StorageException.Invalid("a dump is restored on the volume's node, so --node does not apply");
    }

    private BackupRun IntoEmptyCopy(Volume lost)
    {
        if (ReplicaVolumes.IsReplicated(state, lost))
            throw StorageException.Conflict($"volume {run.Volume} belongs to a member of replicated software, so a "
                + $"dump could overwrite newer data. Instead, {ReplicaVolumes.Advice(state, lost)}");
        if (LoadReadiness.WriterOf(state, lost) is null)
            throw StorageException.Conflict($"a dump is loaded by a task that writes to volume {run.Volume}, and there "
                + "is none: deploy its service, or scale it up");
        var node = nodes.Choose(options).Id;
        if (lost.IsFolder && lost.NodeId == node)
            throw StorageException.Conflict($"{lost.Subject()} stays in use on its own node. To load the dump into an "
                + "empty database, scale the service to 0, replace the folder by an empty one, scale it up, and "
                + "restore without --node");
        return run with { NodeId = node, LoadsIntoNewVolume = true };
    }

    private BackupRun OnCurrentNode(Volume current)
    {
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw StorageException.Conflict(
                $"{CommandTargets.NoTaskMessage(run.Volume)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        var database = CommandTargets.Find(state, run, current);
        if (!CanNodeStage(state, current) || !CanDatabaseStage(current, database))
            return run;
        var writer = LoadReadiness.WriterOf(state, current)!;
        var staged = run with
        {
            NodeId = current.NodeId, LoadsIntoNewVolume = true, CopiesFiles = true,
            CopiedSiblings = new LoadedMounts(state, current, writer).VolumesToCopy(),
        };
        return staged with { ReadOnlyPaths = ReadOnlyLoads.PathsOf(state, staged, writer, current) };
    }

    public static bool CanNodeStage(StateSnapshot state, Volume copy)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var hasDriverOptions = node.Volumes?.Find(copy.EngineName) is { Fingerprint: not 0 };
        return !hasDriverOptions && copy.IsBound; // bound: all tasks of the volume use this copy
    }

    private bool CanDatabaseStage(Volume copy, ServiceTask database)
    {
        // A staged task gets no traffic, but a replica must stay connected to its peers to replicate the dump.
        var service = state.Service(database.ServiceId)!;
        if (ReplicaVolumes.MayBeReplica(state, copy) || ServiceGroups.NeedsMembersDuringLoad(state, service))
            return false;
        return LoadReadiness.WriterOf(state, copy) is not null; // a service must start the task on the new copy
    }
}
