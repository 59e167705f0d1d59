using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Like Docker Compose, lets the engine create the missing folder at an absolute path that a new service
/// writes to, but only if all nodes report that the path has no data. The managers choose the node.</summary>
internal static class AbsoluteFolders
{
    /// <summary>Sets CreateMountpoint in the desired specs.</summary>
    public static async Task AllowCreationAsync(StackChanges changes, CancellationToken ct)
    {
        var (binds, manager) = (AbsoluteMounts(changes), changes.Manager);
        // Removing the option from a deployed mount would replace the tasks.
        foreach (var bind in binds.Where(bind => bind.DeployedMount?.BindOptions is { CreateMountpoint: true }))
            bind.AllowCreation();
        binds.RemoveAll(bind => bind.Change.Current is not null);
        var writes = binds.FindAll(bind => !bind.Mount.ReadOnly && !HasSeveralPods(bind.Change.Desired));
        foreach (var bindsOfPath in binds.GroupBy(bind => bind.Path))
        {
            var path = bindsOfPath.Key;
            if (!writes.Exists(write => MountSources.Overlap(write.Path, path))
                || !manager.Caller.Has(new(Verb.Use, HostPermissions.Mount)) // the search reads the nodes
                || await manager.PathSearch.RunAsync(manager, [path], ct) is not { OnLocalDisk: true } locations)
                continue;
            if (locations is { Nodes.Count: 0, IsComplete: true })
                foreach (var bind in bindsOfPath)
                    bind.AllowCreation();
        }
    }

    /// <summary>Skips global services, project paths, templates, and paths without data, such as /proc.</summary>
    private static List<BindMount> AbsoluteMounts(StackChanges changes) => (
        from change in changes.Services
        where change.Desired.Mode is not ({ Global: not null } or { GlobalJob: not null })
        from mount in change.Desired.Mounts()
        where mount is { Type: "bind", Source: not null } && !changes.IsProjectPath(mount.Source)
        let path = MountSources.Normalize(mount.Source!)
        where MountContents.IsData(path) && !path.Contains("{{", StringComparison.Ordinal)
        select new BindMount(path, change, mount)).ToList();

    private static bool HasSeveralPods(ServiceSpecDto spec) =>
        spec.Labels?.ContainsKey(WorkloadLabels.Origin) == true && spec.Mode?.Replicated?.Replicas > 1;

    private sealed record BindMount(string Path, ServiceChange Change, MountDto Mount)
    {
        public MountDto? DeployedMount =>
            Change.Current?.Mounts().FirstOrDefault(old => old.Source == Mount.Source);

        public void AllowCreation() => Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
    }
}
