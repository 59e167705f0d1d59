using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Authorizes a request to restore the target volume, and builds the record of that restore. The source is the
/// volume whose backup is read; by default, the target itself.</summary>
/// <remarks>A restore copies files, or runs a command that loads a dump. The caller always needs access to the target's
/// tasks, and also to the source's tasks if a clone of one of them loads the dump, or if the source is in another
/// namespace.</remarks>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string target, VolumeRestoreDto dto)
{
    private readonly string _ns = manager.Namespace;
    private readonly VolumeUsers _users = new(state);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        RequireAccessToTasksOf(manager, target);
        var source = ReadSource();
        BackupAuthorization.Files(source.Manager, source.Volume);
        var planner = new RestorePlanner(state, _ns, target, new RestoreOptions(
            HasSource: dto.From is not null, HasRepository: dto.Repository is not null,
            HasCommand: dto.Command is [_, ..], dto.Node, text => Lookups.Node(state, text)));
        planner.RequireNoConflict();
        var taskToClone = planner.TaskToCloneForRestore(source.Namespace, source.Volume);
        var run = NewRun(planner, source, volumeOfCommandTask: taskToClone is null ? target : source.Volume);
        if (run.Settings.Command.IsEmpty)
            run = WithDefaultCommand(planner, run, taskToClone);
        if (run.IsDump && source.Namespace != _ns) // as for a restore of the dump in its own namespace
            BackupAuthorization.Command(source.Manager, state.In(source.Namespace), source.Volume);
        if (!RestorePlanner.NeedsTemporaryService(run, taskToClone))
            return planner.Place(run);
        manager.Require(new(Verb.Create, "service"), "a temporary service loads the dump");
        RequireAccessToTasksOf(manager, source.Volume);
        return planner.InTemporaryService(run, taskToClone);
    }

    /// <summary>The caller is authorized before anything of another namespace is read, so that a denial does not
    /// depend on what exists there.</summary>
    private Source ReadSource()
    {
        if (dto.From?.Split('/', 2) is not [var ns, var volume])
            return new(manager, dto.From is { } from ? BackupRequests.VolumeName(_ns, from) : target);
        if (!Namespaces.IsValid(ns))
            throw ApiException.Bad($"invalid namespace of the source: expected {Namespaces.Rule}");
        var inSource = manager with { Caller = manager.Caller.In(ns) };
        var source = new Source(inSource, BackupRequests.VolumeName(inSource.Namespace, volume));
        if (source.Namespace == _ns)
            return source;
        foreach (var kind in (string[])[BackupEndpoints.Kind, "volume"])
            inSource.Require(new(Verb.Update, kind), "only a user who may restore the source may copy its backup");
        inSource.RequireNamespace();
        RequireAccessToTasksOf(inSource, source.Volume);
        return source;
    }

    /// <summary>Validates and authorizes the snapshot, the repository and the command that the request names.</summary>
    /// <returns>the run, which has no node yet</returns>
    private BackupRun NewRun(RestorePlanner planner, Source source, string volumeOfCommandTask)
    {
        var command = BackupRequests.Command(dto.Command);
        var now = manager.Time.GetUtcNow();
        var run = new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = _ns,
            Volume = target, Source = source.Volume, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            ForeignNamespace = source.Namespace == _ns ? "" : Namespaces.FromStored(source.Namespace),
            IsForced = dto.Force == true,
            Settings = new()
            {
                Repository = RepositoryOf(planner, source), Command = command, MaxDowntime = BackupDefaults.MaxDowntime,
                CommandAccess = command.IsEmpty ? [] : BackupAuthorization.Command(manager, state, volumeOfCommandTask),
            },
        };
        BackupRequests.VolumeName(_ns, target); // throws if the name is invalid
        return run;
    }

    /// <summary>The repository's secrets are always those of the source's namespace.</summary>
    private BackupRepository RepositoryOf(RestorePlanner planner, Source source)
    {
        var view = state.In(source.Namespace);
        if (dto.Repository is not null)
        {
            source.Manager.Require(new(Verb.Create, BackupEndpoints.Kind), "the request names a repository");
            return BackupAuthorization.Repository(source.Manager, view, BackupRequests.Repository(dto.Repository));
        }
        // The client suggests a name only for its argument, which is the target.
        var hint = dto.From is null ? "" : new BackupCatalog(view).NameHint(source.Namespace, source.Volume);
        return planner.PolicyForRepository(source.Namespace, source.Volume)?.Settings.Repository
            ?? throw BackupSubject.NoPolicyError(dto.From ?? target, hint);
    }

    /// <summary>Uses a backup policy's restore command, if there is one. Otherwise files are restored.</summary>
    private BackupRun WithDefaultCommand(RestorePlanner planner, BackupRun run, ServiceTask? taskToClone)
    {
        // A restore may include the tasks' other volumes, so record which of those the caller may not restore.
        run = planner.WithPolicyCommand(planner.WithForbiddenVolumes(run, IsForbidden), taskToClone);
        if (run.Settings.Command.IsEmpty)
            return run;
        // The caller must be authorized to run the command, but it keeps the access of the policy's author. That
        // access applies only in the author's namespace.
        var access = BackupAuthorization.Command(manager, state, target);
        return run.ForeignNamespace is "" ? run : run with { Settings = run.Settings with { CommandAccess = access } };
    }

    /// <summary>The caller needs access to the volume's tasks, because they may execute the restored files.</summary>
    private void RequireAccessToTasksOf(ManagerContext inNamespace, string volume)
    {
        BackupAuthorization.Files(inNamespace, volume);
        var view = state.In(inNamespace.Namespace);
        var users = inNamespace.Namespace == _ns ? _users : new VolumeUsers(view);
        foreach (var task in BackupCatalog.ActiveCopies(view, inNamespace.Namespace, volume).SelectMany(users.UsersOf))
            ServicePrivileges.RequireTaskAccess(inNamespace, view, task);
    }

    private bool IsForbidden(string volume)
    {
        try
        {
            RequireAccessToTasksOf(manager, volume);
            return false;
        }
        catch (ApiException)
        {
            return true;
        }
    }

    /// <param name="Manager">has the caller's permissions in the source's namespace</param>
    private sealed record Source(ManagerContext Manager, string Volume)
    {
        public string Namespace => Manager.Namespace;
    }
}
