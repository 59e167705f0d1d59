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
/// (<see cref="Volume"/>) is the Docker volume that holds that data on one node. There are four kinds of restore:
/// 1. Without a restore command, the backup's files are written to a node: <see cref="Place"/>.
/// 2. With a command, a task that mounts the target loads a database dump: <see cref="PlaceDump"/>.
/// 3. In a replicated database, one replica loads the dump for all of them: <see cref="PlaceReplicaDump"/>.
/// 4. If no service mounts the target, a temporary service loads the dump: <see cref="InTemporaryService"/>.</remarks>
/// <param name="target">a volume name, or a slot template for all replicas, such as <c>db-{{.Task.Slot}}</c></param>
public sealed class RestorePlanner(StateSnapshot state, string ns, string target, RestoreOptions options)
{
    private const int MaxRestores = 16; // unfinished restores in each namespace

    private readonly Volume[] _targetCopies = BackupCatalog.ActiveCopies(state, ns, target);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

    /// <summary>By default, a restore reads the target's own backup from the repository of its backup policy.</summary>
    private bool RequestsOtherBackup => options.HasSource || options.HasRepository;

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
    }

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
        // The target's command does not apply to another backup, except for a slot template, which always needs one.
        if (RequestsOtherBackup && !BackupPolicy.IsTemplate(target))
            return taskToClone is null ? null : _catalog.PolicyOf(ns, source); // a temporary service runs the command
        var sourcePolicy = _catalog.PolicyOf(ns, source);
        return _catalog.PolicyOf(ns, target) ?? sourcePolicy;
    }

    public BackupRun InTemporaryService(BackupRun run, ServiceTask sourceTask)
    {
        // Prefer the source task's node: it has the image, and also the repository if that is a local folder.
        var sourceNode = options.Node is null && sourceTask.NodeId is { } id ? state.Node(id) : null;
        var node = sourceNode is { IsReady: true, IsSchedulable: true } ? sourceNode : ChooseNode();
        return run with { NodeId = node.Id, LoadsIntoNewVolume = true, UsesTemporaryService = true };
    }

    public BackupRun Place(BackupRun run)
    {
        var backupName = _catalog.BackupNameOf(ns, target); // a slot template if one replica's dump backs up all
        var restoresFilesOfOneReplica = backupName != target && options is { HasSource: true, HasCommand: false };
        if (BackupPolicy.IsTemplate(backupName) && !restoresFilesOfOneReplica)
            return PlaceReplicaDump(run, backupName);
        var restoresFiles = run.Settings.Command.IsEmpty;
        return restoresFiles ? run with { NodeId = ChooseNode().Id } : PlaceDump(run);
    }

    /// <summary>Loads a dump into one database replica, which replicates it to the others.</summary>
    private BackupRun PlaceReplicaDump(BackupRun run, string slotTemplate)
    {
        var namesOneReplica = target != slotTemplate;
        RequireDumpAndCommand(run, slotTemplate, namesOneReplica);
        options.RequireFormat(Formats.DataSafety, "restores into a slot template");
        var runs = _catalog.Runs[BackupPolicy.KeyOf(ns, slotTemplate)];
        if (runs.Any(other => other is { IsRestore: true, IsFinished: false }))
            throw StorageException.InUse($"volume {slotTemplate} is already being restored");
        run = run with
        {
            Volume = slotTemplate, Source = options.HasSource ? run.Source : slotTemplate,
            Replica = new() { Volume = namesOneReplica ? target : "" },
            NodeId = options.Node is { Length: > 0 } node ? options.FindNode(node).Id : null,
        };
        // Fail early unless a replica can load the dump. This is a dry run: the choice is made when the restore starts.
        var dryRun = new ReplicaRun(state, run).Assign();
        var chosenCopy = new ReplicaRun(state, dryRun).RequireCopy();
        if (namesOneReplica && chosenCopy.DisplayName != target)
            throw WholeServiceError(slotTemplate);
        CommandTargets.Find(state, run, chosenCopy); // throws if no task can run the command
        return run;
    }

    private void RequireDumpAndCommand(BackupRun run, string slotTemplate, bool namesOneReplica)
    {
        var hasCommand = !run.Settings.Command.IsEmpty; // from the request or from the policy
        var isAssumedDump = hasCommand && RequestsOtherBackup; // the target's policy does not describe another backup
        if (!isAssumedDump && _catalog.PolicyOf(ns, slotTemplate) is not { Settings.DumpsOneReplica: true })
            throw StorageException.Invalid(VolumeErrors.TemplateProblem(state, ns, slotTemplate));
        if (namesOneReplica && !options.HasCommand) // the policy's command alone must not overwrite all replicas
            throw WholeServiceError(slotTemplate);
        if (!hasCommand)
            throw StorageException.Invalid(
                $"the backups of {slotTemplate} are dumps: give the command that reads one (--command)");
    }

    /// <summary>A user who names one replica may not expect the others to lose their newer data.</summary>
    private StorageException WholeServiceError(string template) =>
        StorageException.Conflict($"volume {target} is a replica, and a dump replaces the data of all members. To do "
            + $"that: swarmnet volume restore {BackupCatalog.Arguments(ns, template)}; to let only this member copy "
            + $"the data from the others: swarmnet volume reset {BackupCatalog.Arguments(ns, target)}");

    /// <summary>Chooses the Docker volume that receives the dump. If the data is lost, or the request names a node and
    /// no task is ready, that is a new, empty volume. Otherwise it is a duplicate with the current volume's files,
    /// so that a failure can be undone. If no duplicate is possible, the dump is loaded in place.</summary>
    private BackupRun PlaceDump(BackupRun run)
    {
        if (_targetCopies is [var copy] && (state.Node(copy.NodeId) is not { IsDown: false } || _users.IsMissing(copy)))
            return IntoEmptyVolume(run, copy);
        if (options.Node is not null)
            return _targetCopies is [var damaged] && !_users.UsersOf(damaged).Any(task => task.Status.IsServing)
                ? IntoEmptyVolume(run, damaged)
                : throw StorageException.Invalid("a dump is restored on the volume's node, so --node does not apply");
        var current = _targetCopies.FirstOrDefault() ?? throw VolumeErrors.NotFound(target);
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw StorageException.Conflict(
                $"{CommandTargets.NoTaskMessage(target)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        return CanDuplicate(current, CommandTargets.Find(state, run, current))
            ? run with { NodeId = current.NodeId, LoadsIntoNewVolume = true, CopiesFiles = true }
            : run;
    }

    /// <summary>False for a database replica, which must stay connected to its peers to replicate the dump.</summary>
    private bool CanDuplicate(Volume copy, ServiceTask writer)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var isSupported =
            state.Format >= Formats.Version05 && node.Capabilities.HasFlag(AgentCapabilities.SafeRestores);
        if (!isSupported || !copy.IsBound) // bound to one node, like a local PersistentVolume
            return false;
        if (node.Volumes?.Find(copy.EngineName) is { Fingerprint: not 0 })
            return false; // the volume has driver options
        return LoadReadiness.WriterOf(state, copy) is not null && !ReplicaVolumes.MayBeReplica(state, copy)
            && DatabasePeers.OthersOf(state, state.Service(writer.ServiceId)!).IsEmpty;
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
