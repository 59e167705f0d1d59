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

/// <summary>Decides how and on which node volume <c>name</c> is restored: from files, or by a command that loads a
/// database dump. A slot template, such as <c>db-{{.Task.Slot}}</c>, names the volumes of all replicas. Pure.</summary>
/// <remarks>The API calls the public methods in source order. It calls the two <c>With</c> methods only if the request
/// has no command. It ends with <see cref="InTemporaryService"/> if a dump needs a cloned task to load it, and with
/// <see cref="Place"/> otherwise. A copy is the Docker volume that holds the volume's data on one node.</remarks>
public sealed class RestorePlanner(StateSnapshot state, string ns, string name, RestoreOptions options)
{
    /// <summary>The limit on unfinished restores in each namespace.</summary>
    private const int MaxRestores = 16;

    private readonly Volume[] _copies = BackupCatalog.ActiveCopies(state, ns, name);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

    public void RequireNoConflict()
    {
        // A consistency group counts as one restore, of the requested volume. Its other volumes cause no conflict.
        var unfinished = state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: true, IsFinished: false, IsFirstInGroup: true });
        if (unfinished.Any(run => run.Volume == name))
            throw StorageException.InUse($"volume {name} is already being restored");
        if (unfinished.Count() >= MaxRestores)
            throw StorageException.Conflict($"{MaxRestores} restores are in progress: wait for one of them");
        if (_copies.Length > 1)
            throw StorageException.Conflict(RunTransitions.MultipleCopiesError(name));
    }

    /// <summary>The volume whose backup policy applies: the source, or the target if only that has one.</summary>
    public string PolicyVolume(string source) =>
        _catalog.PolicyOf(ns, source) is null && _catalog.PolicyOf(ns, name) is not null ? name : source;

    /// <summary>If no service mounts the target, a temporary clone of the source's task must load the dump.</summary>
    /// <returns>the task that writes to the source; null if no clone is needed or possible</returns>
    public ServiceTask? TaskToCloneForRestore(string source)
    {
        if (state.Format < Formats.Version05 || source == name || BackupPolicy.IsTemplate(name))
            return null;
        var isMounted = new VolumeSiblings(state, ns).ServicesOf(name).Any();
        return isMounted ? null : TemporaryServices.SourceTaskOf(state, ns, source);
    }

    /// <summary>A restore may include the sibling volumes, which the same tasks write to. Records those that the caller
    /// may not restore. A request that names a source restores only the one volume.</summary>
    public BackupRun WithForbiddenVolumes(BackupRun run, Func<string, bool> isForbidden)
    {
        if (state.Format < Formats.DataSafety)
            return run;
        var siblings = new VolumeSiblings(state, ns).Transitive(name, _ => true);
        return run with
        {
            SkipsSiblingVolumes = options.HasSource, ForbiddenVolumes = [.. siblings.Where(isForbidden)],
        };
    }

    /// <summary>Uses the backup policy's restore command, which runs with the policy author's permissions.</summary>
    public BackupRun WithPolicyCommand(BackupRun run, ServiceTask? taskToClone)
    {
        // Prefer the target's policy if the request names no other backup, or if the target is a slot template,
        // which always needs a restore command.
        var prefersTarget = options is { HasSource: false, HasRepository: false } || BackupPolicy.IsTemplate(name);
        var sourcePolicy = prefersTarget || taskToClone is not null ? _catalog.PolicyOf(ns, run.Source) : null;
        var policy = prefersTarget ? _catalog.PolicyOf(ns, name) ?? sourcePolicy : sourcePolicy;
        if (policy?.Settings is not { RestoreCommand.IsEmpty: false } stored)
            return run;
        var settings = run.Settings with
        {
            Command = stored.RestoreCommand, RestoreCommand = stored.RestoreCommand,
            CommandAccess = stored.CommandAccess,
        };
        return run with { Settings = settings };
    }

    public BackupRun InTemporaryService(BackupRun run, ServiceTask sourceTask)
    {
        // Prefer the source task's node: it has the image, and also the repository if that is a local folder.
        var sourceNode = options.Node is null && sourceTask.NodeId is { } id ? state.Node(id) : null;
        var node = sourceNode is { IsReady: true, IsSchedulable: true } ? sourceNode : RequireTargetNode();
        return run with { NodeId = node.Id, LoadsIntoNewVolume = true, UsesTemporaryService = true };
    }

    public BackupRun Place(BackupRun run)
    {
        if (PlaceReplicaDump(run) is { } replicaRun)
            return replicaRun;
        var restoresFiles = run.Settings.Command.IsEmpty;
        return restoresFiles ? run with { NodeId = RequireTargetNode().Id } : PlaceDump(run);
    }

    /// <summary>Loads a dump into one database replica, which replicates it to the others.</summary>
    /// <returns>the run for the whole slot template; null if the request restores a single volume</returns>
    private BackupRun? PlaceReplicaDump(BackupRun run)
    {
        var template = _catalog.BackupNameOf(ns, name); // a slot template if one replica's dump backs up all replicas
        var namesOneReplica = template != name;
        var isPlainRestoreOfReplica = namesOneReplica && options is { HasSource: true, HasCommand: false };
        if (!BackupPolicy.IsTemplate(template) || isPlainRestoreOfReplica)
            return null;
        RequireDumpAndCommand(run, template, namesOneReplica);
        options.RequireFormat(Formats.DataSafety, "restores into a slot template");
        var runs = _catalog.Runs[BackupPolicy.KeyOf(ns, template)];
        if (runs.Any(other => other is { IsRestore: true, IsFinished: false }))
            throw StorageException.InUse($"volume {template} is already being restored");
        run = run with
        {
            Volume = template, Source = options.HasSource ? run.Source : template,
            Replica = new() { Volume = namesOneReplica ? name : "" },
            NodeId = options.Node is { Length: > 0 } node ? options.FindNode(node).Id : null,
        };
        // A replica must be able to run the command. If the request names a replica, it must be that one.
        var assigned = new ReplicaRun(state, run).Assign();
        var copy = new ReplicaRun(state, assigned).RequireCopy();
        if (namesOneReplica && copy.DisplayName != name)
            throw WholeServiceError(template);
        CommandTargets.Find(state, run, copy); // throws if no task can run it
        return run;
    }

    private void RequireDumpAndCommand(BackupRun run, string template, bool namesOneReplica)
    {
        var requestOrPolicyHasCommand = !run.Settings.Command.IsEmpty;
        var isExplicitDump = requestOrPolicyHasCommand && (options.HasSource || options.HasRepository);
        if (!isExplicitDump && _catalog.PolicyOf(ns, template) is not { Settings.DumpsOneReplica: true })
            throw StorageException.Invalid(VolumeErrors.TemplateProblem(state, ns, template));
        if (namesOneReplica && !options.HasCommand) // the policy's command alone must not overwrite all replicas
            throw WholeServiceError(template);
        if (!requestOrPolicyHasCommand)
            throw StorageException.Invalid(
                $"the backups of {template} are dumps: give the command that reads one (--command)");
    }

    /// <summary>A user who names one replica may not expect the others to lose their newer data.</summary>
    private StorageException WholeServiceError(string template) =>
        StorageException.Conflict($"volume {name} is a replica, and a dump replaces the data of all members. To do "
            + $"that: swarmnet volume restore {BackupCatalog.Arguments(ns, template)}; to let only this member copy "
            + $"the data from the others: swarmnet volume reset {BackupCatalog.Arguments(ns, name)}");

    /// <summary>Chooses the Docker volume that receives the dump. If the data is lost, or the request names a node and
    /// no task is ready, that is a new, empty volume. Otherwise it is a clone of the current volume, so that a failure
    /// can be undone. If cloning is not possible, the dump is loaded in place.</summary>
    private BackupRun PlaceDump(BackupRun run)
    {
        if (_copies is [var copy] && (state.Node(copy.NodeId) is not { IsDown: false } || _users.IsMissing(copy)))
            return IntoEmptyVolume(run, copy);
        if (options.Node is not null)
            return _copies is [var damaged] && !_users.UsersOf(damaged).Any(task => task.Status.IsServing)
                ? IntoEmptyVolume(run, damaged)
                : throw StorageException.Invalid("a dump is restored on the volume's node, so --node does not apply");
        var current = _copies.FirstOrDefault() ?? throw VolumeErrors.NotFound(name);
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw StorageException.Conflict(
                $"{CommandTargets.NoTaskMessage(name)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        return CanClone(current, CommandTargets.Find(state, run, current))
            ? run with { NodeId = current.NodeId, LoadsIntoNewVolume = true, CopiesFiles = true }
            : run;
    }

    /// <summary>False for a database replica, which must stay connected to its peers to replicate the dump.</summary>
    private bool CanClone(Volume copy, ServiceTask writer)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var isSupported =
            state.Format >= Formats.Version05 && node.Capabilities.HasFlag(AgentCapabilities.SafeRestores);
        if (!isSupported || !copy.IsBound)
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
            throw StorageException.Conflict($"volume {name} belongs to a member of replicated software, so a dump "
                + $"could overwrite newer data. Instead, {ReplicaVolumes.Advice(state, lost)}");
        if (LoadReadiness.WriterOf(state, lost) is null)
            throw StorageException.Conflict($"a dump is loaded by a task that writes to volume {name}, and there is "
                + "none: deploy its service, or scale it up");
        return run with { NodeId = RequireTargetNode().Id, LoadsIntoNewVolume = true };
    }

    private Node RequireTargetNode()
    {
        if (options.Node is "")
            throw StorageException.Invalid("the node is empty");
        var targets = new RestoreTargets(state, ns, name);
        var target = options.Node is { } given ? options.FindNode(given) : targets.Default();
        if (target is null)
            throw StorageException.Invalid($"no node can take volume {name}: " + string.Join(
                "; ", state.Nodes.Values.OrderBy(node => !node.IsReady).Take(3).Select(targets.ProblemOf)));
        return targets.ProblemOf(target) is { } problem ? throw StorageException.Conflict(problem) : target;
    }
}
