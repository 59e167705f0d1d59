using Orchestrator.Control.Access;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Authorizes the parts of a backup or restore request that could escalate the caller's privileges.</summary>
internal static class BackupAuthorization
{
    /// <summary>Authorizes a repository that the caller supplies, and checks that its secrets exist.</summary>
    public static BackupRepository Repository(ManagerContext manager, StateSnapshot state, BackupRepository repository)
    {
        if (repository.IsFolder)
            manager.Require(
                new(Verb.Use, HostPermissions.Mount), "a repository in a folder is accessed as root on the node");
        manager.Require(new(Verb.Create, "service"), "naming a secret can reveal it to the repository's server");
        RepositorySecrets.Resolve(state, manager.Namespace, repository);
        return repository;
    }

    /// <summary>The daemon reads and writes a host path as root.</summary>
    public static void Files(ManagerContext manager, string volume)
    {
        if (PathNames.IsHostPath(volume))
            manager.Require(new(Verb.Use, HostPermissions.Mount), $"{volume} has the files of a host path");
    }

    /// <summary>Authorizes a dump or restore command like an exec in the tasks that mount the matching volumes. It runs
    /// later, so the access authorized now is stored with it. It never runs in a task that has gained more.</summary>
    /// <returns>that access in its stored form: one list of host permission kinds and service account IDs</returns>
    public static ImmutableArray<string> Command(ManagerContext manager, StateSnapshot state, string pattern)
    {
        manager.Require(new(Verb.Create, TaskAccessEndpoints.ExecKind), "the command runs in the volume's task");
        if (ServicePrivileges.IsExempt(manager.Caller)) // the administrator may exec into every task, now and later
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
        var hostPermissions = PermissionCatalog.HostKinds.Where(kind => manager.Caller.Has(new(Verb.Use, kind)));
        var accessOfTasks = tasks.SelectMany(task => CommandTargets.AccessOf(state, task));
        var serviceAccounts = services.Select(service => state.AccountOf(service.Spec)?.Id).OfType<string>();
        return [.. hostPermissions.Union(accessOfTasks).Union(serviceAccounts)];
    }
}
