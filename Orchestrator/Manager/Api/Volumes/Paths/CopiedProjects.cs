using Orchestrator.Control.Access;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Keeps a deployment from a copy of a project from switching a service to the copy's data. Docker's
/// client sends <c>./data</c> as an absolute path, of which only the end stays the same. swarmnet's client has bound
/// both paths under their relative name.</summary>
internal static class CopiedProjects
{
    /// <exception cref="ApiException">a node has data at both the deployed and the new source of a mount</exception>
    public static async Task RequireNoSwitchAsync(
        ManagerContext manager, Service stored, ServiceSpec next, CancellationToken ct)
    {
        if (StackObjects.StackOf(stored) is null || !DataDefaults.ApplyTo(next)
            || !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount))) // the search reads the nodes
            return;
        var switches =
            from old in WritableBinds(stored.Spec)
            join mount in WritableBinds(next) on old.Target equals mount.Target
            let paths = (Old: MountSources.Normalize(old.Source), New: MountSources.Normalize(mount.Source))
            where paths.Old != paths.New && Path.GetFileName(paths.Old) == Path.GetFileName(paths.New)
                && MountContents.IsData(paths.Old)
                && (UserAgents.IsDocker(manager.UserAgent) || HaveOneName(manager.State, stored, paths.Old, paths.New))
            select paths;
        foreach (var (old, copy) in switches)
        {
            var facts = await manager.PathSearch.ExamineAsync(manager, [old, copy], ct);
            if (NodeWithBoth(manager.State, facts) is { } node && !await PathSearch.IsUnchangedAsync(manager, old, ct))
                throw ApiException.Conflict($"service {stored.Spec.Name} writes to {old}, and {copy} on node {node} "
                    + "has data too, which may be an older copy. To keep the deployed data, write its absolute path in "
                    + $"the file. To switch, rename {old} and deploy again. If no task writes there, add :ro");
        }
        var isForced = next.Template.ForceUpdate > stored.Spec.Template.ForceUpdate;
        var isStop = next.Mode is { Kind: ModeKind.Replicated, Replicas: 0 };
        if (!isForced && !isStop && !TemplateIdentity.AreSameVersion(stored.Spec, next))
            await RequireMountedFoldersAsync(manager, stored, next, ct);
    }

    /// <summary>A copy can also take the deployed path, by a rename or through a symbolic link. A running task still
    /// has the earlier folder, which its node reaches through the task's process.</summary>
    private static async Task RequireMountedFoldersAsync(
        ManagerContext manager, Service stored, ServiceSpec next, CancellationToken ct)
    {
        var state = manager.State;
        if (state.ActiveTasksOf(stored.Id).FirstOrDefault(
                task => task.Status is { State: TaskState.Running, Container.Pid: > 0 }) is not { } running)
            return;
        var kept = state.SpecOf(running).Template.Container.Mounts.Where(old => MountContents.IsData(old.Source)
            && WritableBinds(next).Any(mount => (mount.Source, mount.Target) == (old.Source, old.Target)));
        foreach (var mount in kept)
        {
            // The final slashes exclude files, which an editor replaces whenever it saves them.
            var mounted = $"/proc/{running.Status.Container!.Pid}/root{mount.Target}/";
            var facts =
                await manager.PathSearch.ExamineAsync(manager, [mounted, $"{mount.Source}/"], ct, running.NodeId);
            if (facts.MayBeLocal && NodeWithBoth(state, facts) is { } node)
                throw ApiException.Conflict($"{mount.Source} on node {node} is no longer the folder that service "
                    + $"{stored.Spec.Name} writes to, and may be an older copy. To keep the deployed data, move its "
                    + "folder to that path. To switch, first run swarmnet service update --force "
                    + $"{stored.Spec.Name}{Namespaces.Flag(stored.Namespace)}. If no task writes there, add :ro");
        }
    }

    private static bool HaveOneName(StateSnapshot state, Service service, string old, string copy) =>
        new[] { old, copy }.Select(path => PathCopies.Around(state, service.Namespace, path)
            .FirstOrDefault(one => one.HostPath!.Source == path && one.Lists(service.Spec.Name))?.HostPath!.Name)
            .ToList() is [{ Length: > 0 } first, var second] && first == second;

    /// <summary>Release folders often have symbolic links to one data folder, which is no copy.</summary>
    private static string? NodeWithBoth(StateSnapshot state, PathFacts facts) => state.Nodes.Values
        .FirstOrDefault(node => facts.Reports.GetValueOrDefault(node.Id) is { HasAll: true, AreSame: false })
        ?.Description.Hostname;

    private static IEnumerable<Mount> WritableBinds(ServiceSpec spec) =>
        spec.Template.AllMounts().Where(mount => mount is { Type: MountType.Bind, ReadOnly: false });
}
