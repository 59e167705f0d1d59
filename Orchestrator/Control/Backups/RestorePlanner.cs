using Orchestrator.Control.Safety;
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
/// a restore command that loads a database dump. The caller uses the public methods in the order of this file, and
/// ends with either <see cref="InTemporaryService"/> or <see cref="Place"/>.</remarks>
/// <param name="target">a volume name, or a slot template for all replicas, such as <c>db-{{.Task.Slot}}</c></param>
public sealed class RestorePlanner(StateSnapshot state, string ns, string target, RestoreOptions options)
{
    private const int MaxRestores = 16; // unfinished restores in each namespace

    private readonly Volume[] _targetCopies = BackupCatalog.ActiveCopies(state, ns, target);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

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

    private BackupPolicy? PolicyForCommand(string source, ServiceTask? taskToClone)
    {
        // If the request picks the backup, the target's policy may not match its format. Use the source's command if a
        // temporary service can run it, or else restore files. A slot template is exempt: it always needs a command.
        if ((options.HasSource || options.HasRepository) && !BackupPolicy.IsTemplate(target))
            return taskToClone is null ? null : _catalog.PolicyOf(ns, source);
        var sourcePolicy = _catalog.PolicyOf(ns, source);
        return _catalog.PolicyOf(ns, target) ?? sourcePolicy;
    }

    /// <summary>Loads a dump into a target that no service mounts.</summary>
    public BackupRun InTemporaryService(BackupRun run, ServiceTask sourceTask)
    {
        // Prefer the source task's node: it has the image, and also the repository if that is a local folder.
        var sourceNode = options.Node is null && sourceTask.NodeId is { } id ? state.Node(id) : null;
        var node = sourceNode is { IsReady: true, IsSchedulable: true } ? sourceNode : ChooseNode();
        return run with { NodeId = node.Id, LoadsIntoNewVolume = true, UsesTemporaryService = true };
    }

    public BackupRun Place(BackupRun run)
    {
        var backupName = _catalog.BackupNameOf(ns, target);
        if (NeedsDumpForAllReplicas(backupName))
            return new ReplicaRestorePlanner(state, ns, target, backupName, options).Place(run);
        var restoresFiles = run.Settings.Command.IsEmpty;
        if (restoresFiles && _targetCopies is [var copy] && !IsLost(copy)
            && _users.StandaloneUserOf(copy) is { } container)
            throw StorageException.Conflict($"container {container} uses volume {target}, and would keep the "
                + "earlier data: remove that container first");
        return restoresFiles ? run with { NodeId = ChooseNode().Id } : PlaceDump(run);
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

    private BackupRun PlaceDump(BackupRun run)
    {
        if (_targetCopies is [var copy] && IsLost(copy))
            return IntoEmptyVolume(run, copy);
        if (options.Node is null)
            return OnCurrentNode(run);
        // With --node, the user abandons the current data, which is allowed only if no ready task uses it.
        if (_targetCopies is [var abandoned] && !_users.UsersOf(abandoned).Any(task => task.Status.IsServing))
            return IntoEmptyVolume(run, abandoned);
        throw StorageException.Invalid("a dump is restored on the volume's node, so --node does not apply");
    }

    private bool IsLost(Volume copy) => state.Node(copy.NodeId) is not { IsDown: false } || _users.IsMissing(copy);

    /// <summary>Loads the dump into a staging volume that starts with the current files, so that a failure can be
    /// undone. If staging is impossible, the dump is loaded in place.</summary>
    private BackupRun OnCurrentNode(BackupRun run)
    {
        var current = _targetCopies.FirstOrDefault() ?? throw VolumeErrors.NotFound(target);
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw StorageException.Conflict(
                $"{CommandTargets.NoTaskMessage(target)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        return CanStage(current, CommandTargets.Find(state, run, current))
            ? run with { NodeId = current.NodeId, LoadsIntoNewVolume = true, CopiesFiles = true }
            : run;
    }

    /// <summary>False for a database replica, which must stay connected to its peers to replicate the dump, and for
    /// data whose log is on another volume: the load would advance the log, and so ruin the earlier copy.</summary>
    private bool CanStage(Volume copy, ServiceTask writer)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var isSupported =
            state.Format >= Formats.Version05 && node.Capabilities.HasFlag(AgentCapabilities.SafeRestores);
        if (!isSupported || !copy.IsBound) // bound to one node, like a local PersistentVolume
            return false;
        if (node.Volumes?.Find(copy.EngineName) is { Fingerprint: not 0 })
            return false; // the volume has driver options
        var service = state.Service(writer.ServiceId)!;
        // An SQL standby catches up after the load, unlike a member of a Galera cluster or of a replica set.
        var container = service.Spec.Template.Container;
        var loadsAlone = DatabaseImages.IsPostgres(container) || (DatabaseImages.IsMySql(container)
            && !container.Args.Any(argument => argument.StartsWith("--wsrep", StringComparison.Ordinal)));
        var needsPeers = !loadsAlone && !DatabasePeers.OthersOf(state, service).IsEmpty;
        var hasSeparateLog = RestoreEffects.OtherDataOf(state, writer, copy).Any(DatabaseImages.MayBeLog);
        return LoadReadiness.WriterOf(state, copy) is not null && !ReplicaVolumes.MayBeReplica(state, copy)
            && !needsPeers && !hasSeparateLog;
    }

    private BackupRun IntoEmptyVolume(BackupRun run, Volume lost)
    {
        options.RequireFormat(Formats.DataSafety, "restores of a lost volume from a dump");
        if (ReplicaVolumes.IsReplicated(state, lost))
            throw StorageException.Conflict($"volume {target} belongs to a member of replicated software, so a dump "
                + $"could overwrite newer data. Instead, {ReplicaVolumes.Advice(state, lost)}");
        if (LoadReadiness.WriterOf(state, lost) is null)
            throw StorageException.Conflict($"a dump is loaded by a task that writes to volume {target}, and there is "
                + "none: deploy its service, or scale it up");
        return run with { NodeId = ChooseNode().Id, LoadsIntoNewVolume = true };
    }

    private Node ChooseNode()
    {
        if (options.Node is "")
            throw StorageException.Invalid("the node is empty");
        var candidates = new RestoreTargets(state, ns, target);
        var chosen = options.Node is { } given ? options.FindNode(given) : candidates.Default();
        if (chosen is null)
            throw StorageException.Invalid($"no node can take volume {target}: " + string.Join(
                "; ", state.Nodes.Values.OrderBy(node => !node.IsReady).Take(3).Select(candidates.ProblemOf)));
        return candidates.ProblemOf(chosen) is { } problem ? throw StorageException.Conflict(problem) : chosen;
    }
}
