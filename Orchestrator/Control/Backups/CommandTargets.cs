using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the task in which to exec a dump or restore command. The command runs long after its author was
/// authorized, so the author's permissions are stored with it, and a more privileged task is rejected.</summary>
public static class CommandTargets
{
    /// <exception cref="StorageException">no single task can run the command</exception>
    public static ServiceTask Find(StateSnapshot state, BackupRun run, Volume volume)
    {
        var view = state.In(run.Namespace);
        var running = VolumeLocks.UsersOf(view, volume)
            .Where(task => task.Status.State == TaskState.Running && task.IsDesiredToRun()).ToArray();
        // A job's task or a read-only user, such as an exporter, is chosen only if there is no other task.
        var writers = Array.FindAll(running, task => !task.IsOfJob() && VolumeMounts.CanWrite(view, task, volume));
        var best = writers.Length > 0 ? writers : running;
        if (best.Length == 0)
            throw StorageException.Conflict(NoTaskMessage(run.Volume));
        if (best.DistinctBy(task => task.ServiceId).Count() > 1)
            throw StorageException.Conflict($"several services write to volume {run.Volume}, so it is unclear "
                + "where the command should run: mount it read-only in the others, or use --consistency stop");
        var authorAccess = run.Settings.CommandAccess;
        if (authorAccess.Contains(BackupSettings.AnyAccess) || AccessOf(view, best[0]).All(authorAccess.Contains))
            return best[0];
        throw StorageException.Forbidden($"task {view.NameOf(best[0])} has host access or a service account "
            + "that the author of the command lacked: a user who may enter the task must set the command again");
    }

    public static string NoTaskMessage(string volume) =>
        $"no running task mounts volume {volume}, so the command cannot run";

    /// <summary>The host permissions and service accounts of the task and of all services that are linked to it by a
    /// shared network or volumes. Permission kinds and account IDs are in one list, as a policy stores them.</summary>
    public static IEnumerable<string> AccessOf(StateSnapshot state, ServiceTask task)
    {
        var service = new Service { Id = task.ServiceId, Spec = state.SpecOf(task), TemplateRevision = task.Revision };
        var linkedServices = TransitiveAccess.TransitiveClosure(service, other =>
            TransitiveAccess.SharedServicesOf(state, other).Concat(TransitiveAccess.DependentServicesOf(state, other)));
        var specs = linkedServices.SelectMany(linked => TransitiveAccess.SpecsInUse(state, linked)).ToArray();
        var specPermissions = specs.SelectMany(spec => HostPermissions.Of(spec, state, apiPort: null));
        var nodePermissions = linkedServices.SelectMany(linked => state.TasksOf(linked.Id).Values)
            .Where(other => !other.Status.State.IsTerminal())
            .SelectMany(other => TransitiveAccess.HostAccessOnNode(state, other));
        var accounts = specs.Select(spec => state.AccountOf(spec)?.Id).OfType<string>();
        return specPermissions.Concat(nodePermissions).Select(permission => permission.Kind).Concat(accounts);
    }
}
