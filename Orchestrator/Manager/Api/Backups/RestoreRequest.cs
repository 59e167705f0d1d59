using Orchestrator.Contracts;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>
/// Parses and authorizes a request to restore volume <c>name</c> from its own backups, or from those of a source
/// volume. A restore copies files, or runs a command that loads a database dump. See <see cref="RestorePlanner"/>.
/// </summary>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string name, VolumeRestoreDto dto)
{
    private readonly string _ns = manager.Namespace;
    private readonly VolumeUsers _users = new(state);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        RequireAccess(name);
        var planner = new RestorePlanner(state, _ns, name, new RestoreOptions(
            HasSource: dto.From is not null, HasRepository: dto.Repository is not null,
            HasCommand: dto.Command is [_, ..], dto.Node, text => Lookups.Node(state, text),
            (format, feature) => ClusterFormat.Require(manager, format, feature)));
        planner.RequireNoConflict();
        var source = dto.From is { } from ? BackupRequests.VolumeName(_ns, from) : name;
        var writes = new BackupWrites(manager, state, planner.PolicyVolume(source));
        var command = BackupRequests.Command(dto.Command);
        if (dto.Repository is not null)
            manager.Require(new(Verb.Create, "volume-backup"), "the request names a repository");
        // If no service uses the target, a temporary (scratch) service loads the dump. It is cloned from sourceTask.
        var (now, sourceTask) = (manager.Time.GetUtcNow(), planner.ScratchModel(source));
        var run = new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = _ns,
            Volume = name, Source = source, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            Settings = new()
            {
                Repository = dto.Repository is null
                    ? writes.Policy.Settings.Repository
                    : writes.Authorize(BackupRequests.Repository(dto.Repository)),
                Command = command,
                CommandAccess = command.IsEmpty ? []
                    : CommandAuthorization.Authorize(manager, state, sourceTask is null ? name : source),
                MaxDowntime = BackupSettings.DefaultDowntime,
            },
        };
        BackupRequests.VolumeName(_ns, name); // throws if the name is invalid
        // The volume's backup policy may supply the command that the request lacks. With neither, files are restored.
        if (command.IsEmpty)
        {
            run = planner.WithPolicyCommand(planner.WithSiblingLimits(run, IsForbidden), sourceTask);
            if (!run.Settings.Command.IsEmpty)
                CommandAuthorization.Authorize(manager, state, name);
        }
        if (sourceTask is null || run.Settings.Command.IsEmpty)
            return planner.Place(run);
        manager.Require(new(Verb.Create, "service"), "a temporary service loads the dump");
        RequireAccess(source);
        return planner.InScratchService(run, sourceTask);
    }

    /// <summary>Requires access to the volume's tasks, because they may execute the restored files.</summary>
    private void RequireAccess(string volume)
    {
        foreach (var task in BackupCatalog.ActiveCopies(state, _ns, volume).SelectMany(_users.UsersOf))
            ServicePrivileges.RequireTaskAccess(manager, state, task);
    }

    private bool IsForbidden(string volume)
    {
        try
        {
            RequireAccess(volume);
            return false;
        }
        catch (ApiException)
        {
            return true;
        }
    }
}
