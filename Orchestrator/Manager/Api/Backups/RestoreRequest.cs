using Orchestrator.Contracts;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>
/// Validates a request to restore a volume, and builds its run. Without a command, the run restores files. With one, it
/// loads a dump in a temporary (scratch) service, into a new copy of the volume, or in the running task. Siblings are
/// volumes that the same tasks write to. A member is a replica of software that replicates its own data.
/// </summary>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string name, VolumeRestoreDto dto)
{
    /// <summary>Unfinished restores in each namespace.</summary>
    private const int MaxRestores = 16;

    private readonly Volume[] _copies = BackupCatalog.ActiveCopies(state, manager.Namespace, name);
    private readonly VolumeUsers _users = new(state);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        RequireAccess(name);
        RequireNoConflict();
        var source = dto.From is { } from ? BackupRequests.VolumeName(manager.Namespace, from) : name;
        // The source's policy is removed with its stack, and a new stack usually declares the same repository.
        var catalog = new BackupCatalog(state);
        var owner = new[] { source, name }
            .FirstOrDefault(volume => catalog.PolicyOf(manager.Namespace, volume) is not null, source);
        var (writes, command) = (new BackupWrites(manager, state, owner), BackupRequests.Command(dto.Command));
        if (dto.Repository is not null)
            manager.Require(new(Verb.Create, "volume-backup"), "the request names a repository");
        var (now, model) = (manager.Time.GetUtcNow(), ScratchModel(source));
        var run = new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = manager.Namespace,
            Volume = name, Source = source, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            Settings = SettingsOf(writes, command, commandVolume: model is null ? name : source),
        };
        BackupRequests.VolumeName(manager.Namespace, name);
        if (command.IsEmpty && state.Level >= Formats.DataSafety)
            run = run with { IsAlone = dto.From is not null, ForbiddenVolumes = [.. ForbiddenSiblings()] };
        if (command.IsEmpty && dto is { From: null, Repository: null })
            run = WithCommandOf(writes.Policy.Settings, run);
        if (model is not null && command.IsEmpty && catalog.PolicyOf(manager.Namespace, source) is { } sourcePolicy)
            run = WithCommandOf(sourcePolicy.Settings, run);
        if (model is not null && !run.Settings.Command.IsEmpty)
            return InScratchService(run, model);
        // A slot template can only be restored from a dump, whatever the source is.
        if (run.Settings.Command.IsEmpty && BackupPolicy.IsTemplate(name)
            && (catalog.PolicyOf(manager.Namespace, name) ?? catalog.PolicyOf(manager.Namespace, source)) is { } policy)
            run = WithCommandOf(policy.Settings, run);
        if (MemberRestores.Of(manager, state, run, dto) is { } memberRun)
            return memberRun;
        return run.Settings.Command.IsEmpty ? run with { NodeId = Target().Id } : PlaceDump(run);
    }

    private void RequireNoConflict()
    {
        // A volume that is only restored along with another one can be restored again afterwards.
        var unfinished = state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: true, IsOver: false, IsFirst: true });
        if (unfinished.Any(run => run.Volume == name))
            throw ApiException.Conflict($"volume {name} is already being restored", ErrorCodes.InUse);
        if (unfinished.Count() >= MaxRestores)
            throw ApiException.Conflict($"{MaxRestores} restores are in progress: wait for one of them");
        if (_copies.Length > 1)
            throw ApiException.Conflict(RunTransitions.SeveralCopies(name));
    }

    private BackupSettings SettingsOf(BackupWrites writes, ImmutableArray<string> command, string commandVolume) =>
        new()
        {
            Repository = dto.Repository is null
                ? writes.Policy.Settings.Repository
                : writes.Admit(BackupRequests.Repository(dto.Repository)),
            Command = command,
            CommandAccess = command.IsEmpty ? [] : CommandAuthorization.Authorize(manager, state, commandVolume),
            MaxDowntime = BackupSettings.DefaultDowntime,
        };

    /// <summary>Chooses whether a dump is loaded into a new copy of the volume or in the running task.</summary>
    private BackupRun PlaceDump(BackupRun run)
    {
        if (_copies is [var copy] && (state.Node(copy.NodeId) is not { IsDown: false } || _users.IsMissing(copy)))
            return IntoNewCopy(run, copy);
        if (dto.Node is not null)
            return _copies is [var damaged] && !_users.UsersOf(damaged).Any(task => task.Status.Serves)
                ? IntoNewCopy(run, damaged)
                : throw ApiException.Bad("a dump is restored on the volume's node, so --node does not apply");
        var current = _copies.FirstOrDefault() ?? throw VolumeView.NotFound(name);
        if (!_users.UsersOf(current).Any(task => task.Status.State == TaskState.Running))
            throw ApiException.Conflict($"{CommandTargets.NoTask(name)}. {LoadReadiness.EmptyCopyAdvice(current)}");
        return CanCopy(current, CommandTargets.Find(state, run, current))
            ? run with { NodeId = current.NodeId, LoadsNewCopy = true, CopiesFiles = true }
            : run;
    }

    /// <summary>The other volumes that the run may replace. Its snapshot, which is chosen later, decides.</summary>
    public static string[] SiblingsOf(StateSnapshot state, BackupRun run) =>
        run.IsAlone || !run.Settings.Command.IsEmpty || state.Level < Formats.DataSafety
            ? []
            : [.. new VolumeSiblings(state, run.Namespace).Connected(run.Volume, _ => true)];

    /// <summary>The warnings are in the response, because a client may not wait for the run.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupRun run)
    {
        if (SiblingsOf(state, run) is { Length: > 0 } siblings)
            yield return "if they were saved in the same stop, these volumes are restored too: "
                + string.Join(", ", siblings);
        foreach (var hazard in HazardsOf(state, run))
            yield return hazard;
    }

    public static IEnumerable<string> HazardsOf(StateSnapshot state, BackupRun run)
    {
        if (run is { Settings.Command.IsEmpty: false, LoadsNewCopy: false })
            yield return "the dump overwrites the data in the running task, because the volume is replicated or cannot "
                + "be copied" + (new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume) is
                    { Settings.Command.IsEmpty: false } ? ". The present data is dumped first" : "");
        if (run.Member is not null || run.NodeId is not { } id || state.Node(id) is not { } target)
            yield break;
        var copies = BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume);
        if (copies is [var member] && ReplicaVolumes.IsMember(state, member))
            yield return $"volume {run.Volume} belongs to one of several replicas, and only that one returns to older "
                + "data. This can damage software that replicates its data";
        if (run is { LoadsNewCopy: true, CopiesFiles: false, UsesScratchService: false } && copies is [var present]
            && state.Node(present.NodeId) is { IsDown: false } && !new VolumeUsers(state).IsMissing(present))
            yield return "the new copy gets only what the dump has. The present files stay as a stale copy";
        if (run.LoadsNewCopy && copies is [var lost] && LoadReadiness.WriterOf(state, lost) is { } writer
            && UsesHostNetwork(state.SpecOf(writer), target))
            yield return $"task {state.NameOf(writer)} may listen on the address of node "
                + $"{target.Description.Hostname} while the dump is loaded: stop the clients that connect there";
        if (new RestoreTargets(state, run.Namespace, run.Volume).RefusalBy(target) is { } refusal)
            yield return $"the volume's tasks will wait after the restore, because {refusal}";
        foreach (var copy in copies)
            if (CurrentCopies.OlderNodeWarning(state.Node(copy.NodeId), copy.Name) is { } warning)
                yield return warning;
    }

    private static bool UsesHostNetwork(ServiceSpec spec, Node node) =>
        !node.Description.RunsImages || spec.Template.Networks.Any(joined => joined.Network == NodeNetworks.Host);

    /// <summary>The command keeps its author's access, so that it gains nothing from the caller's.</summary>
    private BackupRun WithCommandOf(BackupSettings policy, BackupRun run)
    {
        if (policy.RestoreCommand.IsEmpty)
            return run;
        CommandAuthorization.Authorize(manager, state, name);
        var settings = run.Settings with
        {
            Command = policy.RestoreCommand, RestoreCommand = policy.RestoreCommand,
            CommandAccess = policy.CommandAccess,
        };
        return run with { Settings = settings };
    }

    /// <summary>A member passes the dump on to the others, so it must stay connected to them.</summary>
    private bool CanCopy(Volume copy, ServiceTask writer)
    {
        var node = state.Node(copy.NodeId)!.Description;
        var isSupported = state.Level >= Formats.Version05 && node.Abilities.HasFlag(AgentAbilities.SafeRestores);
        if (!isSupported || !copy.IsBound)
            return false;
        if (node.Volumes?.Find(copy.EngineName) is { Fingerprint: not 0 })
            return false; // the volume has driver options
        return LoadReadiness.WriterOf(state, copy) is not null && !ReplicaVolumes.IsMember(state, copy)
            && MemberServices.OthersOf(state, state.Service(writer.ServiceId)!).IsEmpty;
    }

    /// <returns>the source's task that a scratch service copies, if no service uses the target; else null</returns>
    private ServiceTask? ScratchModel(string source) => state.Level >= Formats.Version05
        && source != name && !BackupPolicy.IsTemplate(name)
        && !new VolumeSiblings(state, manager.Namespace).ServicesOf(name).Any()
            ? ScratchServices.ModelFor(state, manager.Namespace, source)
            : null;

    private BackupRun InScratchService(BackupRun run, ServiceTask model)
    {
        manager.Require(new(Verb.Create, "service"), "a temporary service loads the dump");
        RequireAccess(run.Source);
        // The source's node has the image, and a repository that is a local folder.
        var sourceNode = dto.Node is null && model.NodeId is { } id ? state.Node(id) : null;
        var node = sourceNode is { IsReady: true, TakesTasks: true } ? sourceNode : Target();
        return run with { NodeId = node.Id, LoadsNewCopy = true, UsesScratchService = true };
    }

    private BackupRun IntoNewCopy(BackupRun run, Volume lost)
    {
        ClusterLevel.Require(manager, Formats.DataSafety, "restores of a lost volume from a dump");
        if (ReplicaVolumes.IsReplicated(state, lost))
            throw ApiException.Conflict($"volume {name} belongs to a member of replicated software, so a dump could "
                + $"overwrite newer data. Instead, {ReplicaVolumes.Advice(state, lost)}");
        if (LoadReadiness.WriterOf(state, lost) is null)
            throw ApiException.Conflict($"a dump is loaded by a task that writes to volume {name}, and there is none: "
                + "deploy its service, or scale it up");
        return run with { NodeId = Target().Id, LoadsNewCopy = true };
    }

    /// <summary>The volume's tasks may execute what the snapshot holds.</summary>
    private void RequireAccess(string volume)
    {
        foreach (var task in BackupCatalog.ActiveCopies(state, manager.Namespace, volume).SelectMany(_users.UsersOf))
            ServicePrivileges.RequireToEnter(manager, state, task);
    }

    /// <summary>The siblings that the caller may not restore. The snapshot decides later which are needed.</summary>
    private List<string> ForbiddenSiblings()
    {
        List<string> forbidden = [];
        foreach (var volume in new VolumeSiblings(state, manager.Namespace).Connected(name, _ => true))
        {
            try
            {
                RequireAccess(volume);
            }
            catch (ApiException)
            {
                forbidden.Add(volume);
            }
        }
        return forbidden;
    }

    private Node Target()
    {
        var targets = new RestoreTargets(state, manager.Namespace, name);
        var target = dto.Node is { } given
            ? Lookups.Node(state, given.Length > 0 ? given : throw ApiException.Bad("the node is empty"))
            : targets.Default() ?? throw ApiException.Bad($"no node can take volume {name}: " + string.Join(
                "; ", state.Nodes.Values.OrderBy(node => !node.IsReady).Take(3).Select(targets.ProblemOf)));
        return targets.ProblemOf(target) is { } problem ? throw ApiException.Conflict(problem) : target;
    }
}
