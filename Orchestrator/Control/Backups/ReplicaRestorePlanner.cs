using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Plans the restore of a replicated database: one replica loads a dump, and the others replicate it. The
/// target is one replica's volume, such as <c>db-1</c>, or the slot template, <c>db-{{.Task.Slot}}</c>. Pure.</summary>
internal sealed class ReplicaRestorePlanner(
    StateSnapshot state, string ns, string target, string template, RestoreOptions options)
{
    private readonly BackupCatalog _catalog = new(state);

    private bool TargetsOneReplica => target != template;

    public BackupRun Place(BackupRun run)
    {
        RequireDumpAndCommand(run);
        var runs = _catalog.Runs[BackupPolicy.KeyOf(ns, template)];
        if (runs.Any(other => other is { IsRestore: true, IsFinished: false }))
            throw StorageException.InUse($"volume {template} is already being restored");
        run = run with
        {
            Volume = template, Source = options.HasSource ? run.Source : template,
            Replica = new() { Volume = TargetsOneReplica ? target : "" },
            NodeId = options.Node is { Length: > 0 } node ? options.FindNode(node).Id : null,
        };
        // Fail early unless a replica can load the dump. This is a dry run: the choice is made when the restore starts.
        var withReplica = new ReplicaRun(state, run).Assign();
        var chosenCopy = new ReplicaRun(state, withReplica).RequireCopy();
        if (TargetsOneReplica && chosenCopy.DisplayName != target)
            throw OverwritesAllReplicasError();
        CommandTargets.Find(state, run, chosenCopy); // throws if no task can run the command
        return run;
    }

    private void RequireDumpAndCommand(BackupRun run)
    {
        var hasAnyCommand = !run.Settings.Command.IsEmpty;
        var requestHasCommand = options.HasCommand; // otherwise the command is the backup policy's
        // If the request picks the backup, a command implies a dump. Otherwise the backup policy must create dumps.
        var impliesDump = hasAnyCommand && (options.HasSource || options.HasRepository);
        if (!impliesDump && _catalog.PolicyOf(ns, template) is not { Settings.DumpsOneReplica: true })
            throw StorageException.Invalid(VolumeErrors.TemplateProblem(state, ns, template));
        if (TargetsOneReplica && !requestHasCommand) // the policy's command alone must not overwrite all replicas
            throw OverwritesAllReplicasError();
        if (!hasAnyCommand)
            throw StorageException.Invalid(
                $"the backups of {template} are dumps: give the command that reads one (--command)");
    }

    /// <summary>A user who names one replica may not expect the others to lose their newer data.</summary>
    private StorageException OverwritesAllReplicasError() =>
        StorageException.Conflict($"volume {target} is a replica, and a dump replaces the data of all members. To do "
            + $"that: swarmnet volume restore {BackupCatalog.Arguments(ns, template)}; to let only this member copy "
            + $"the data from the others: swarmnet volume reset {BackupCatalog.Arguments(ns, target)}");
}
