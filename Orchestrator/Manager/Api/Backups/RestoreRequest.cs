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
/// tasks, and also to the source's tasks if a clone of one of them loads the dump.</remarks>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string target, VolumeRestoreDto dto)
{
    private readonly string _ns = manager.Namespace;
    private readonly VolumeUsers _users = new(state);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        RequireAccessToTasksOf(target);
        var planner = new RestorePlanner(state, _ns, target, new RestoreOptions(
            HasSource: dto.From is not null, HasRepository: dto.Repository is not null,
            HasCommand: dto.Command is [_, ..], dto.Node, text => Lookups.Node(state, text)));
        planner.RequireNoConflict();
        var source = dto.From is { } from ? BackupRequests.VolumeName(_ns, from) : target;
        var (run, taskToClone) = ReadRequest(planner, source);
        if (run.Settings.Command.IsEmpty)
            run = WithDefaultCommand(planner, run, taskToClone);
        if (!RestorePlanner.NeedsTemporaryService(run, taskToClone))
            return planner.Place(run);
        manager.Require(new(Verb.Create, "service"), "a temporary service loads the dump");
        RequireAccessToTasksOf(source);
        return planner.InTemporaryService(run, taskToClone);
    }

    /// <summary>Validates and authorizes the snapshot, the repository and the command that the request names.</summary>
    /// <returns>the run, which has no node yet. If no service mounts the target, also the task of the source that a
    /// temporary service would clone to load a dump</returns>
    private (BackupRun Run, ServiceTask? TaskToClone) ReadRequest(RestorePlanner planner, string source)
    {
        // The default repository comes from the source's backup policy, or from the target's if only that has one.
        var policyOwner = new BackupSubject(state, _ns, planner.PolicyVolume(source));
        var command = BackupRequests.Command(dto.Command);
        if (dto.Repository is not null)
            manager.Require(new(Verb.Create, "volume-backup"), "the request names a repository");
        var taskToClone = planner.TaskToCloneForRestore(source);
        var volumeOfCommandTask = taskToClone is null ? target : source;
        var now = manager.Time.GetUtcNow();
        var run = new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = _ns,
            Volume = target, Source = source, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            Settings = new()
            {
                Repository = dto.Repository is null
                    ? policyOwner.Policy.Settings.Repository
                    : BackupAuthorization.Repository(manager, state, BackupRequests.Repository(dto.Repository)),
                Command = command, MaxDowntime = BackupDefaults.MaxDowntime,
                CommandAccess = command.IsEmpty ? [] : BackupAuthorization.Command(manager, state, volumeOfCommandTask),
            },
        };
        BackupRequests.VolumeName(_ns, target); // throws if the name is invalid
        return (run, taskToClone);
    }

    /// <summary>Uses the backup policy's restore command, if there is one. Otherwise files are restored.</summary>
    private BackupRun WithDefaultCommand(RestorePlanner planner, BackupRun run, ServiceTask? taskToClone)
    {
        // A restore may include the tasks' other volumes, so record which of those the caller may not restore.
        run = planner.WithPolicyCommand(planner.WithForbiddenVolumes(run, IsForbidden), taskToClone);
        // The caller must be authorized to run the command, but it keeps the access of the policy's author.
        if (!run.Settings.Command.IsEmpty)
            BackupAuthorization.Command(manager, state, target);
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
