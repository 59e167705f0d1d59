using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>
/// Authorizes a backup's dump or restore command like an exec in the tasks that mount the matching volumes. The command
/// runs later, so the privileges authorized now are stored with it. It never runs in a task that has gained more.
/// </summary>
internal static class CommandAuthorization
{
    /// <returns>the host permissions and service accounts that a task may have for the command to run in it</returns>
    public static ImmutableArray<string> Authorize(ManagerContext manager, StateSnapshot state, string pattern)
    {
        manager.Require(new(Verb.Create, TaskAccessEndpoints.ExecKind), "the command runs in the volume's task");
        if (manager.Caller.Has(new(Verb.Update, "service-image"))) // this permission skips all checks of privileges
            return [BackupSettings.AnyAccess];
        var tasks = state.Volumes.Values.Where(volume => SlotTemplates.Matches(pattern, volume.DisplayName))
            .SelectMany(volume => VolumeLocks.UsersOf(state, volume)).ToArray();
        foreach (var task in tasks)
            ServicePrivileges.RequireTaskAccess(manager, state, task);
        // A deployment sets the backup policy before there are tasks, so the services are checked too.
        var volumeOfFirstReplica = pattern.Replace(BackupPolicy.SlotTemplate, "1", StringComparison.Ordinal);
        var services = new VolumeSiblings(state, manager.Namespace).ServicesOf(volumeOfFirstReplica).ToArray();
        foreach (var service in services)
            ServicePrivileges.RequireControl(manager, state, service);
        return
        [
            .. PermissionCatalog.HostKinds.Where(kind => manager.Caller.Has(new(Verb.Use, kind)))
                .Union(tasks.SelectMany(task => CommandTargets.AccessOf(state, task)))
                .Union(services.Select(service => state.AccountOf(service.Spec)?.Id).OfType<string>()),
        ];
    }
}
