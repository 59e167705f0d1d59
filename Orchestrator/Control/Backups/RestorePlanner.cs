using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The options of a restore request. The API supplies the callbacks, which throw its exceptions.</summary>
/// <param name="HasSource">the request names the volume whose backup to restore</param>
/// <param name="HasRepository">the request names a repository, instead of using the backup policy's</param>
/// <param name="HasCommand">the request itself, not the backup policy, supplies the command that loads a dump</param>
/// <param name="Node">the name or id of the target node; null for the default</param>
/// <param name="RequireFormat">throws unless the cluster has the Raft log format that the named feature needs</param>
public sealed record RestoreOptions(
    bool HasSource, bool HasRepository, bool HasCommand, string? Node, Func<string, Node> FindNode,
    Action<int, string> RequireFormat);

/// <summary>Decides how and on which node a volume is restored, and records that in a BackupRun. Pure.</summary>
/// <remarks>The source is the volume whose backup is read, and the target is the volume that gets the data. A copy
/// (<see cref="Volume"/>) is the Docker volume that holds that data on one node. A restore either writes files, or runs
/// a restore command that loads a database dump. The caller authorizes each step, and uses the methods in this order:
/// 1. <see cref="RequireNoConflict"/>, then <see cref="PolicyVolume"/> and <see cref="TaskToCloneForRestore"/>.
/// 2. If the request has no command, <see cref="WithForbiddenVolumes"/> and <see cref="WithPolicyCommand"/>.
/// 3. <see cref="InTemporaryService"/> for a dump if no service mounts the target; else <see cref="Place"/>.</remarks>
/// <param name="target">a volume name, or a slot template for all replicas, such as <c>db-{{.Task.Slot}}</c></param>
public sealed class RestorePlanner(StateSnapshot state, string ns, string target, RestoreOptions options)
{
    private const int MaxRestores = 16; // unfinished restores in each namespace

    private readonly Volume[] _targetCopies = BackupCatalog.ActiveCopies(state, ns, target);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);
    private readonly RestoreTargets _nodes = new(state, ns, target);

    public void RequireNoConflict()
    {
        // A consistency group counts as one restore, of the requested volume. Its other volumes cause no conflict.
        var unfinished = state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: true, IsFinished: false, IsFirstInGroup: true });
        if (unfinished.Any(run => run.Volume == target))
            throw StorageException.InUse($"volume {target} is already being restored");
        if (unfinished.Count() >= MaxRestores)
            throw StorageException.Conflict($"{MaxRestores} restores are in progress: wait for one of them");
        if (_targetCopies.Length > 1)
            throw StorageException.Conflict(RunTransitions.MultipleCopiesError(target));
        if (_targetCopies.Length == 0 && IsOnOtherStorage())
            throw StorageException.Conflict($"volume {target} has a driver or driver options, and only local volumes "
                + "can be restored: restore into a new volume, and copy the files from there");
    }

    /// <summary>A restore creates a local copy, which would take the place of such a volume for its tasks.</summary>
    private bool IsOnOtherStorage() =>
        state.In(ns).Services.Values.SelectMany(service => service.Spec.Template.AllMounts())
            .Any(mount => mount.Source == target && VolumeMounts.IsNamed(mount) && !VolumeMounts.IsLocal(mount))
        || state.Nodes.Values
            .Any(node => node.Description.Volumes?.Find(EngineNames.Of(ns, target)) is { IsLocal: false });

    /// <summary>The volume whose backup policy applies: the source, or the target if only that has one.</summary>
    public string PolicyVolume(string source) =>
        _catalog.PolicyOf(ns, source) is null && _catalog.PolicyOf(ns, target) is not null ? target : source;

    /// <returns>the source's task, on which a temporary service is modeled; null if none is needed or exists</returns>
    public ServiceTask? TaskToCloneForRestore(string source)
    {
        if (state.Format < Formats.Version05 || source == target || BackupPolicy.IsTemplate(target))
            return null;
        var isMounted = new VolumeSiblings(state, ns).ServicesOf(target).Any();
        return isMounted ? null : TemporaryServices.SourceTaskOf(state, ns, source);
    }

    /// <summary>A restore may include the sibling volumes, which the same tasks write to. Records those that the caller
    /// may not restore. A request that names a source restores only the one volume.</summary>
    public BackupRun WithForbiddenVolumes(BackupRun run, Func<string, bool> isForbidden)
    {
        if (state.Format < Formats.DataSafety)
            return run;
        var siblings = new VolumeSiblings(state, ns).Transitive(target, _ => true);
        return run with
        {
            SkipsSiblingVolumes = options.HasSource, ForbiddenVolumes = [.. siblings.Where(isForbidden)],
        };
    }

    /// <summary>For a request without a command, uses the backup policy's, with its author's permissions.</summary>
    public BackupRun WithPolicyCommand(BackupRun run, ServiceTask? taskToClone)
    {
        if (PolicyForCommand(run.Source, taskToClone)?.Settings is not { RestoreCommand.IsEmpty: false } stored)
            return run;
        var settings = run.Settings with
        {
            Command = stored.RestoreCommand, RestoreCommand = stored.RestoreCommand,
            CommandAccess = stored.CommandAccess,
        };
        return run with { Settings = settings };
    }

    /// <returns>null if files are restored</returns>
    private BackupPolicy? PolicyForCommand(string source, ServiceTask? taskToClone)
    {
        var requestPicksBackup = options.HasSource || options.HasRepository;
        var alwaysNeedsCommand = BackupPolicy.IsTemplate(target);
        if (alwaysNeedsCommand || !requestPicksBackup)
            return _catalog.PolicyOf(ns, target) ?? _catalog.PolicyOf(ns, source);
        // The target's command may not match the format of another backup. The source's command does, but it needs a
        // temporary service to run in.
        return taskToClone is null ? null : _catalog.PolicyOf(ns, source);
    }

    /// <summary>Loads a dump into a target that no service mounts.</summary>
    public BackupRun InTemporaryService(BackupRun run, ServiceTask sourceTask)
    {
        // Prefer the source task's node: it has the image, and also the repository if that is a local folder.
        var sourceNode = options.Node is null && sourceTask.NodeId is { } id ? state.Node(id) : null;
        var node = sourceNode is { IsReady: true, IsSchedulable: true } ? sourceNode : _nodes.Choose(options);
        return run with { NodeId = node.Id, LoadsIntoNewVolume = true, UsesTemporaryService = true };
    }

    public BackupRun Place(BackupRun run)
    {
        var backupName = _catalog.BackupNameOf(ns, target);
        if (NeedsDumpForAllReplicas(backupName))
            return new ReplicaRestorePlanner(state, ns, target, backupName, options).Place(run);
        if (run.IsDump())
            return new DumpPlacement(state, run, _nodes, options).Place(_targetCopies);
        if (_targetCopies is [var copy] && !_users.IsLost(copy) && _users.StandaloneUserOf(copy) is { } container)
            throw StorageException.Conflict($"container {container} uses volume {target}, and would keep the "
                + "earlier data: remove that container first");
        return run with { NodeId = _nodes.Choose(options).Id };
    }

    /// <summary>A replicated database is backed up as one dump, which is stored under its slot template.</summary>
    private bool NeedsDumpForAllReplicas(string backupName)
    {
        if (!BackupPolicy.IsTemplate(backupName))
            return false;
        var targetsAllReplicas = target == backupName;
        var requestsFilesOfSource = options.HasSource && !options.HasCommand; // possible only for a single replica
        return targetsAllReplicas || !requestsFilesOfSource;
    }
}
