namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns that <c>start-first</c> lets a task and its replacement write to the same files. Pure.</summary>
internal static class StartFirstWarnings
{
    public static IEnumerable<string> Of(ServiceSpec spec)
    {
        if (spec.Mode.IsJob || WritableMounts.Of(spec.Template).FirstOrDefault(IsSharedData) is not { } mount)
            yield break;
        var subject = spec.Name.Length == 0 ? "" : $"{spec.Name}: ";
        var data = $"{(mount.Type == MountType.Bind ? "path" : "volume")} {mount.Source}";
        foreach (var (name, policy) in new[] { ("update", spec.Update), ("rollback", spec.Rollback) })
            if (policy?.Order == UpdateOrder.StartFirst)
                yield return $"{subject}with the {name} order start-first, the old and the new task write to {data} at "
                    + $"the same time, which corrupts a database. Use stop-first (--{name}-order, {name}_config.order "
                    + "in Compose, strategy Recreate in Kubernetes), or mount it read-only";
    }

    private static bool IsSharedData(Mount mount) => MountSources.MayHoldData(mount.Source)
        && !mount.Source.Contains(".Task.ID", StringComparison.Ordinal)
        && !mount.Source.Contains(".Task.Name", StringComparison.Ordinal);
}
