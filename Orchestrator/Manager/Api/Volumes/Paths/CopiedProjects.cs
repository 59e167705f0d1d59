using Orchestrator.Control.Access;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;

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
                && MountSources.IsData(paths.Old)
                && (UserAgents.IsDocker(manager.UserAgent) || HaveOneName(manager.State, stored, paths.Old, paths.New))
            select paths;
        foreach (var (old, copy) in switches)
        {
            var facts = await manager.PathSearch.ExamineAsync(manager, [old, copy], ct);
            if (NodeWithBoth(manager.State, facts) is { } node)
                throw ApiException.Conflict($"service {stored.Spec.Name} writes to {old}, and {copy} on node {node} "
                    + "has data too, which may be an older copy. To keep the deployed data, write its absolute path in "
                    + $"the file. To switch, rename {old} and deploy again. If no task writes there, add :ro");
        }
    }

    private static bool HaveOneName(StateSnapshot state, Service service, string old, string copy) =>
        HostPathPins.StoredFor(state, service.Spec)?.Paths.Where(path => path.Source == old || path.Source == copy)
            .Select(path => path.Name).ToList() is [{ Length: > 0 } first, var second] && first == second;

    /// <summary>Release folders often have symbolic links to one data folder, which is no copy.</summary>
    private static string? NodeWithBoth(StateSnapshot state, PathFacts facts) => state.Nodes.Values
        .FirstOrDefault(node => facts.Reports.GetValueOrDefault(node.Id) is { HasAll: true, AreSame: false })
        ?.Description.Hostname;

    private static IEnumerable<Mount> WritableBinds(ServiceSpec spec) =>
        spec.Template.AllMounts().Where(mount => mount is { Type: MountType.Bind, ReadOnly: false });
}
