using Orchestrator.Control.Access;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Keeps <c>docker stack deploy</c> in a copy of a project from switching a service to the copy's data.
/// Docker's client sends <c>./data</c> as an absolute path, of which only the end stays the same. swarmnet's client
/// knows the relative path, and decides itself.</summary>
internal static class CopiedProjects
{
    /// <exception cref="ApiException">a node has data at both the deployed and the new source of a mount</exception>
    public static async Task RequireNoSwitchAsync(
        ManagerContext manager, Service stored, ServiceSpec next, CancellationToken ct)
    {
        if (!UserAgents.IsDocker(manager.UserAgent) || StackObjects.StackOf(stored) is null
            || !stored.Spec.HasDataDefaults || !DataDefaults.ApplyTo(next)
            || !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount))) // the search reads the nodes
            return;
        var switches =
            from old in WritableBinds(stored.Spec)
            join mount in WritableBinds(next) on old.Target equals mount.Target
            let paths = (Old: MountSources.Normalize(old.Source), New: MountSources.Normalize(mount.Source))
            where paths.Old != paths.New && Path.GetFileName(paths.Old) == Path.GetFileName(paths.New)
                && MountSources.IsData(paths.Old)
            select paths;
        foreach (var (old, copy) in switches)
            if ((await manager.PathSearch.RunAsync(manager, [old, copy], ct)).Nodes is [var node, ..])
                throw ApiException.Conflict($"service {stored.Spec.Name} writes to {old}, and {copy} on node {node} "
                    + "has data too, which may be an older copy. To keep the deployed data, write its absolute path in "
                    + $"the file. To switch, rename {old} and deploy again. If no task writes there, add :ro");
    }

    private static IEnumerable<Mount> WritableBinds(ServiceSpec spec) =>
        spec.Template.AllMounts().Where(mount => mount is { Type: MountType.Bind, ReadOnly: false });
}
