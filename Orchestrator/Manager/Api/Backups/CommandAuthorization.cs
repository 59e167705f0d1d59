using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Authorizes the caller to run a dump or restore command in the tasks of matching volumes.</summary>
internal static class CommandAuthorization
{
    /// <returns>the host permissions and service accounts that a task may have for the command to run in it</returns>
    public static ImmutableArray<string> Authorize(ManagerContext manager, StateSnapshot state, string pattern)
    {
        manager.Require(new(Verb.Create, TaskAccessEndpoints.ExecKind), "the command runs in the volume's task");
        if (manager.Caller.Has(new(Verb.Update, "service-image")))
            return [BackupSettings.AnyAccess];
        var tasks = state.Volumes.Values.Where(copy => SlotTemplates.Matches(pattern, copy.DisplayName))
            .SelectMany(copy => VolumeHolds.UsersOf(state, copy)).ToArray();
        foreach (var task in tasks)
            ServicePrivileges.RequireTaskAccess(manager, state, task);
        // A deployment sets the policy before its services have tasks.
        var first = pattern.Replace(BackupPolicy.SlotTemplate, "1", StringComparison.Ordinal);
        var services = new VolumeSiblings(state, manager.Namespace).ServicesOf(first).ToArray();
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
