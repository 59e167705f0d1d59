using Orchestrator.Contracts;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Authorizes a request to restore volume <c>name</c>, the target, and builds the record of that restore.
/// The source is the volume whose backup is read; by default, the target itself.</summary>
/// <remarks>A restore copies files, or runs a command that loads a dump. The caller always needs access to the target's
/// tasks, and also to the source's tasks if a clone of one of them loads the dump.</remarks>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string name, VolumeRestoreDto dto)
{
    private readonly string _ns = manager.Namespace;
    private readonly VolumeUsers _users = new(state);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        RequireAccessToTasksOf(name);
        var planner = new RestorePlanner(state, _ns, name, new RestoreOptions(
            HasSource: dto.From is not null, HasRepository: dto.Repository is not null,
            HasCommand: dto.Command is [_, ..], dto.Node, text => Lookups.Node(state, text),
            (format, feature) => ClusterFormat.Require(manager, format, feature)));
        planner.RequireNoConflict();
        var source = dto.From is { } from ? BackupRequests.VolumeName(_ns, from) : name;
        // The default repository comes from the source's backup policy, or from the target's if only that has one.
        var writes = new BackupWrites(manager, state, planner.PolicyVolume(source));
        var command = BackupRequests.Command(dto.Command);
        if (dto.Repository is not null)
            manager.Require(new(Verb.Create, "volume-backup"), "the request names a repository");
        // If no service mounts the target volume, a temporary service loads the dump. It clones a task of the source.
        var taskToClone = planner.TaskToCloneForRestore(source);
        var run = NewRun(source, writes, command, commandVolume: taskToClone is null ? name : source);
        BackupRequests.VolumeName(_ns, name); // throws if the name is invalid
        if (command.IsEmpty)
            run = WithDefaultCommand(planner, run, taskToClone);
        if (taskToClone is null || run.Settings.Command.IsEmpty)
            return planner.Place(run);
        manager.Require(new(Verb.Create, "service"), "a temporary service loads the dump");
        RequireAccessToTasksOf(source);
        return planner.InTemporaryService(run, taskToClone);
    }

    /// <param name="commandVolume">the command runs in a task of this volume, so it is authorized like an exec there.
    /// <c>CommandAccess</c> stores the privileges authorized now. The command never runs in a task with more.</param>
    private BackupRun NewRun(string source, BackupWrites writes, ImmutableArray<string> command, string commandVolume)
    {
        var now = manager.Time.GetUtcNow();
        return new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = _ns,
            Volume = name, Source = source, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            Settings = new()
            {
                Repository = dto.Repository is null
                    ? writes.Policy.Settings.Repository
                    : writes.Authorize(BackupRequests.Repository(dto.Repository)),
                Command = command, MaxDowntime = BackupSettings.DefaultDowntime,
                CommandAccess = command.IsEmpty ? [] : CommandAuthorization.Authorize(manager, state, commandVolume),
            },
        };
    }

    /// <summary>Uses the backup policy's restore command, if there is one. Otherwise files are restored.</summary>
    private BackupRun WithDefaultCommand(RestorePlanner planner, BackupRun run, ServiceTask? taskToClone)
    {
        // A restore may include the tasks' other volumes, so record which of those the caller may not restore.
        run = planner.WithPolicyCommand(planner.WithForbiddenVolumes(run, IsForbidden), taskToClone);
        if (!run.Settings.Command.IsEmpty)
            CommandAuthorization.Authorize(manager, state, name);
        return run;
    }

    /// <summary>The caller needs access to the volume's tasks, because they may execute the restored files.</summary>
    private void RequireAccessToTasksOf(string volume)
    {
        foreach (var task in BackupCatalog.ActiveCopies(state, _ns, volume).SelectMany(_users.UsersOf))
            ServicePrivileges.RequireTaskAccess(manager, state, task);
    }

    private bool IsForbidden(string volume)
    {
        try
        {
            RequireAccessToTasksOf(volume);
            return false;
        }
        catch (ApiException)
        {
            return true;
        }
    }
}
