using System.Diagnostics.CodeAnalysis;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Backups;

/// <summary>The options of a restore request. The API supplies the callback, which throws its exceptions.</summary>
/// <param name="HasSource">the request names the volume whose backup to restore</param>
/// <param name="HasRepository">the request names a repository, instead of using the backup policy's</param>
/// <param name="HasCommand">the request itself, not the backup policy, supplies the command that loads a dump</param>
/// <param name="Node">the name or id of the target node; null for the default</param>
public sealed record RestoreOptions(
    bool HasSource, bool HasRepository, bool HasCommand, string? Node, Func<string, Node> FindNode);

/// <summary>Decides how and on which node a volume is restored, and records that in a BackupRun. Pure.</summary>
/// <remarks>The source is the volume whose backup is read, and the target is the volume that gets the data. A copy
/// (<see cref="Volume"/>) is the Docker volume that holds that data on one node. A restore either writes files, or runs
/// a command that loads a database dump. The API's <c>RestoreRequest.ToRun</c> calls the numbered steps below in order,
/// and authorizes the caller between them. It skips steps 4 and 5 if the request has a command.</remarks>
/// <param name="target">a volume name, or a template such as <c>db-{{.Task.Slot}}</c>. A template names all replicas of
/// a database. They are backed up as one dump, so restoring them always needs a command.</param>
public sealed class RestorePlanner(StateSnapshot state, string ns, string target, RestoreOptions options)
{
    private const int MaxRestores = 16; // unfinished restores in each namespace

    private readonly Volume[] _targetCopies = BackupCatalog.ActiveCopies(state, ns, target);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);
    private readonly RestoreTargets _nodes = new(state, ns, target);

    private bool IsTargetMounted => new VolumeSiblings(state, ns).ServicesOf(target).Any();

    /// <summary>Step 1: throws if the target cannot be restored now.</summary>
    public void RequireNoConflict()
    {
        // Volumes that are restored together count as one restore, of the requested volume.
        var unfinished = state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: true, IsFinished: false, IsFirstInGroup: true });
        if (unfinished.Any(run => run.Volume == target))
            throw StorageException.InUse($"volume {target} is already being restored");
        if (unfinished.Count() >= MaxRestores)
            throw StorageException.Conflict($"{MaxRestores} restores are in progress: wait for one of them");
        if (_targetCopies.Length > 1)
            throw StorageException.Conflict(RunTransitions.MultipleCopiesError(target));
        OutdatedNodes.RequireNone(state, OutdatedNodes.NodesOf(_targetCopies));
        if (_targetCopies.Length == 0 && PathNames.IsHostPath(target))
            throw VolumeErrors.NotFound(target);
        if (_targetCopies.Length == 0 && IsOnOtherStorage())
            throw StorageException.Conflict($"volume {target} has a driver or driver options, and only local volumes "
                + "can be restored: restore into a new volume, and copy the files from there");
    }

    /// <summary>Whether a service or a node defines the target with a driver or driver options, as for NFS. A restore
    /// would create a local volume, and the tasks would mount that one instead.</summary>
    private bool IsOnOtherStorage() =>
        state.In(ns).Services.Values.SelectMany(service => service.Spec.Template.AllMounts())
            .Any(mount => mount.Source == target && VolumeMounts.IsNamed(mount) && !VolumeMounts.IsLocal(mount))
        || state.Nodes.Values
            .Any(node => node.Description.Volumes?.Find(EngineNames.Of(ns, target)) is { IsLocal: false });

    /// <summary>Step 2: chooses the backup policy that names the repository. The source's is preferred.</summary>
    public BackupPolicy? PolicyForRepository(string sourceNs, string source) =>
        SourcePolicy(sourceNs, source) ?? (sourceNs == ns ? _catalog.PolicyOf(ns, target) : null);

    private BackupPolicy? SourcePolicy(string sourceNs, string source) =>
        new BackupCatalog(state.In(sourceNs)).PolicyOf(sourceNs, source);

    /// <summary>Step 3: only a running database can load a dump. If no service mounts the target, a temporary clone of
    /// the source's task must load it. A task of another namespace is not cloned, because it has secrets.</summary>
    /// <returns>null if no clone is needed, or if there is no task to clone</returns>
    public ServiceTask? TaskToCloneForRestore(string sourceNs, string source) =>
        sourceNs != ns || source == target || BackupPolicy.IsTemplate(target) || IsTargetMounted
            ? null
            : TemporaryServices.SourceTaskOf(state, ns, source);

    /// <summary>Step 4: the restore may extend to siblings, the other volumes that the same tasks write to, unless the
    /// request names a source. Records the siblings that the caller may not restore.</summary>
    public BackupRun WithForbiddenVolumes(BackupRun run, Func<string, bool> isForbidden)
    {
        var siblings = new VolumeSiblings(state, ns).Transitive(target, _ => true);
        return run with
        {
            SkipsSiblingVolumes = options.HasSource, ForbiddenVolumes = [.. siblings.Where(isForbidden)],
        };
    }

    /// <summary>Step 5: uses the backup policy's restore command, with the permissions of the policy's author. The run
    /// executes <c>Command</c>. Its <c>RestoreCommand</c> records that the command came from a policy.</summary>
    public BackupRun WithPolicyCommand(BackupRun run, ServiceTask? taskToClone)
    {
        if (PolicyForCommand(run, taskToClone) is not { Settings: { RestoreCommand.IsEmpty: false } stored } policy)
            return run;
        var command = stored.WithCurrentCommands().RestoreCommand;
        if (taskToClone is null && policy.Key != _catalog.PolicyOf(ns, target)?.Key)
            BorrowedCommands.RequireNoAddressOfSource(state, run, command);
        var settings = run.Settings with
        {
            Command = command, RestoreCommand = command, Preset = stored.Preset, CommandAccess = stored.CommandAccess,
        };
        return run with { Settings = settings };
    }

    /// <returns>the policy whose restore command applies; null if files are restored</returns>
    private BackupPolicy? PolicyForCommand(BackupRun run, ServiceTask? taskToClone)
    {
        var (ofTarget, ofSource) = (_catalog.PolicyOf(ns, target), SourcePolicy(run.SourceNamespace, run.Source));
        if ((!options.HasSource && !options.HasRepository) || BackupPolicy.IsTemplate(target))
            return ofTarget ?? ofSource;
        if (taskToClone is not null)
            return ofSource;
        // No database could load a dump, or only one replica of several would.
        if (!IsTargetMounted || BackupPolicy.IsTemplate(_catalog.BackupNameOf(ns, target)))
            return null;
        return BorrowedCommands.Choose(ofTarget, ofSource);
    }

    /// <summary>Files are restored without a task, even if step 3 found one to clone.</summary>
    public static bool NeedsTemporaryService(BackupRun run, [NotNullWhen(true)] ServiceTask? taskToClone) =>
        taskToClone is not null && run.IsDump;

    /// <summary>Step 6, if a clone from step 3 loads a dump: chooses the node of its temporary service.</summary>
    public BackupRun InTemporaryService(BackupRun run, ServiceTask sourceTask)
    {
        // Prefer the source task's node: it has the image, and also the repository if that is a local folder.
        var sourceNode = options.Node is null ? state.Node(sourceTask.NodeId) : null;
        var node = sourceNode is { IsReady: true, IsSchedulable: true } ? sourceNode : _nodes.Choose(options);
        return run with { NodeId = node.Id, LoadsIntoNewVolume = true, UsesTemporaryService = true };
    }

    /// <summary>Step 6, if no clone loads a dump: chooses the node, and for a dump also how it is loaded.</summary>
    public BackupRun Place(BackupRun run)
    {
        var backupName = _catalog.BackupNameOf(ns, target); // a template if the target belongs to a replicated database
        if (BackupPolicy.IsTemplate(backupName) && !RequestsFilesForOneReplica(backupName))
            return new ReplicaRestorePlanner(state, ns, target, backupName, options).Place(run);
        if (run.IsDump)
            return new DumpPlacement(state, run, _nodes, options).Place(_targetCopies);
        if (_targetCopies is [var copy] && !_users.IsLost(copy) && _users.StandaloneUserOf(copy) is { } container)
            throw StorageException.Conflict($"container {container} uses volume {target}, and would keep the "
                + "earlier data: remove that container first");
        run = run with { NodeId = (NodeOfForeignFolder(run) ?? _nodes.Choose(options)).Id };
        return FolderProblemOf(state, run) is { } problem ? throw StorageException.Conflict(problem) : run;
    }

    /// <returns>why the restored files cannot take the place of a folder on the run's node; null if they can</returns>
    internal static string? FolderProblemOf(StateSnapshot state, BackupRun run)
    {
        var (name, node) = (EngineNames.Of(run.Namespace, run.Volume), run.NodeId!.Value);
        return NestedPaths.ReasonNotToReplace(state, name, node) is { } reason
            ? $"{reason}. Restore it on another node with --node, or into a new volume: swarmnet volume restore "
                + $"--from {run.Source} NAME{Namespaces.Flag(run.Namespace)}"
            : null;
    }

    /// <summary>A new volume goes to the node that has the source's repository, if that is a folder.</summary>
    private Node? NodeOfForeignFolder(BackupRun run)
    {
        if (run.ForeignNamespace.Length == 0 || options.Node is not null || _targetCopies.Length > 0 || IsTargetMounted)
            return null;
        var id = ReplicaRun.LastResticNode(
            state.In(run.SourceNamespace), run.SourceNamespace, run.Source, run.Settings.Repository);
        return state.Node(id) is { } node && _nodes.ProblemOf(node) is null ? node : null;
    }

    /// <summary>The only way to restore a replica without the database's dump: the request names that one replica's
    /// volume and a source, but no command.</summary>
    private bool RequestsFilesForOneReplica(string template) =>
        target != template && options.HasSource && !options.HasCommand;
}
