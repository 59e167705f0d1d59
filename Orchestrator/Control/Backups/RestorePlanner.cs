using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Backups;

/// <summary>The options of a restore request. The API supplies the callbacks, which throw its exceptions.</summary>
/// <param name="Node">the name or id of the target node; null for the default</param>
/// <param name="RequireFormat">throws unless the cluster has the Raft log format that the named feature needs</param>
public sealed record RestoreOptions(
    bool HasSource, bool HasRepository, bool HasCommand, string? Node, Func<string, Node> FindNode,
    Action<int, string> RequireFormat);

/// <summary>
/// Decides how and on which node a volume is restored: from files, or by a command that loads a database dump. A dump
/// is loaded into a node's current copy of the volume, or into a new copy. If no service mounts the volume, a temporary
/// scratch service loads it. A slot template, such as <c>db-{{.Task.Slot}}</c>, names all replicas' volumes. Pure.
/// </summary>
public sealed class RestorePlanner(StateSnapshot state, string ns, string name, RestoreOptions options)
{
    /// <summary>The limit on unfinished restores in each namespace.</summary>
    private const int MaxRestores = 16;

    private readonly Volume[] _copies = BackupCatalog.ActiveCopies(state, ns, name);
    private readonly BackupCatalog _catalog = new(state);
    private readonly VolumeUsers _users = new(state);

    public void RequireNoConflict()
    {
        // Of several volumes that are restored together, only the first counts. The others may be restored again.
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

    /// <returns>the task that writes to the source, if no service mounts the target; otherwise null</returns>
    public ServiceTask? TaskToCloneForRestore(string source)
    {
        if (state.Format < Formats.Version05 || source == name || BackupPolicy.IsTemplate(name))
            return null;
        var isMounted = new VolumeSiblings(state, ns).ServicesOf(name).Any();
        return isMounted ? null : TemporaryServices.SourceTaskOf(state, ns, source);
    }

    /// <summary>Records which other volumes of the same tasks the caller may not restore with this one.</summary>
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

    public BackupRun Place(BackupRun run) => PlaceReplicaDump(run)
        ?? (run.Settings.Command.IsEmpty ? run with { NodeId = RequireTargetNode().Id } : PlaceDump(run));

    /// <summary>Loads a dump into one database replica, which replicates it to the others.</summary>
    /// <returns>the run for the whole slot template; null if the request restores a single volume</returns>
    private BackupRun? PlaceReplicaDump(BackupRun run)
    {
        var template = _catalog.BackupNameOf(ns, name);
        var isOneReplica = template != name;
        // A request that names one replica and a source, but no command, is an ordinary restore of that volume.
        if (!BackupPolicy.IsTemplate(template) || (isOneReplica && options is { HasSource: true, HasCommand: false }))
            return null;
        RequireDumpFor(template, isOneReplica, hasCommand: !run.Settings.Command.IsEmpty);
        options.RequireFormat(Formats.DataSafety, "restores into a slot template");
        var runs = _catalog.Runs[BackupPolicy.KeyOf(ns, template)];
        if (runs.Any(other => other is { IsRestore: true, IsFinished: false }))
            throw StorageException.InUse($"volume {template} is already being restored");
        run = run with
        {
            Volume = template, Source = options.HasSource ? run.Source : template,
            Replica = new() { Volume = isOneReplica ? name : "" },
            NodeId = options.Node is { Length: > 0 } node ? options.FindNode(node).Id : null,
        };
        RequireUsableReplica(run, template, isOneReplica);
        return run;
    }

    /// <param name="hasCommand">the request or the backup policy supplies a restore command</param>
    private void RequireDumpFor(string template, bool isOneReplica, bool hasCommand)
    {
        var isExplicitDump = hasCommand && (options.HasSource || options.HasRepository);
        if (!isExplicitDump && _catalog.PolicyOf(ns, template) is not { Settings.DumpsOneReplica: true })
            throw StorageException.Invalid(VolumeErrors.TemplateProblem(state, ns, template));
        if (isOneReplica && !options.HasCommand)
            throw WholeServiceError(template);
        if (!hasCommand)
            throw StorageException.Invalid(
                $"the backups of {template} are dumps: give the command that reads one (--command)");
    }

    /// <summary>Throws unless a replica can run the command. If the request names a replica, it must match.</summary>
    private void RequireUsableReplica(BackupRun run, string template, bool isOneReplica)
    {
        var assigned = new ReplicaRun(state, run).Assign();
        var copy = new ReplicaRun(state, assigned).RequireCopy();
        if (isOneReplica && copy.DisplayName != name)
            throw WholeServiceError(template);
        CommandTargets.Find(state, run, copy);
    }

    /// <summary>A user who names one replica may not expect the others to lose their newer data.</summary>
    private StorageException WholeServiceError(string template) =>
        StorageException.Conflict($"volume {name} is a replica, and a dump replaces the data of all members. To do "
            + $"that: swarmnet volume restore {BackupCatalog.Arguments(ns, template)}; to let only this member copy "
            + $"the data from the others: swarmnet volume reset {BackupCatalog.Arguments(ns, name)}");

    /// <summary>If the volume is lost, or the request names a node and no task is ready, the dump goes into an empty
    /// copy. Otherwise it goes into a duplicate, so that a failure can be undone, or else is loaded in place.</summary>
    private BackupRun PlaceDump(BackupRun run)
    {
        if (_copies is [var copy] && (state.Node(copy.NodeId) is not { IsDown: false } || _users.IsMissing(copy)))
            return IntoNewCopy(run, copy);
        if (options.Node is not null)
            return _copies is [var damaged] && !_users.UsersOf(damaged).Any(task => task.Status.IsServing)
                ? IntoNewCopy(run, damaged)
                : throw StorageException.Invalid("a dump is restored on the volume's node, so --node does not apply");
        var current = _copies.FirstOrDefault() ?? throw VolumeErrors.NotFound(name);
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw StorageException.Conflict(
                $"{CommandTargets.NoTaskMessage(name)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        return CanDuplicate(current, CommandTargets.Find(state, run, current))
            ? run with { NodeId = current.NodeId, LoadsIntoNewVolume = true, CopiesFiles = true }
            : run;
    }

    /// <summary>False for a database replica, which must stay connected to its peers to replicate the dump.</summary>
    private bool CanDuplicate(Volume copy, ServiceTask writer)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var isSupported = state.Format >= Formats.Version05 && node.Capabilities.HasFlag(AgentCapabilities.SafeRestores);
        if (!isSupported || !copy.IsBound)
            return false;
        if (node.Volumes?.Find(copy.EngineName) is { Fingerprint: not 0 })
            return false; // the volume has driver options
        return LoadReadiness.WriterOf(state, copy) is not null && !ReplicaVolumes.MayBeReplica(state, copy)
            && DatabasePeers.OthersOf(state, state.Service(writer.ServiceId)!).IsEmpty;
    }

    private BackupRun IntoNewCopy(BackupRun run, Volume lost)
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
