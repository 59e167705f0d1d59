namespace Orchestrator.Control.Scheduling;

/// <summary>The engine plugins that a task requires, such as <c>Log/fluentd</c>.</summary>
internal static class NeededPlugins
{
    private const string LocalVolumes = "local";
    private const string NoLogs = "none";

    public static ImmutableArray<string> Of(TaskTemplate template)
    {
        var logs = template.LogDriver?.Name is { Length: > 0 } log && log != NoLogs ? $"Log/{log}" : null;
        if (logs is null && !template.HasMounts())
            return [];
        var volumes = template.AllMounts()
            .Where(mount => mount.Type == MountType.Volume && !mount.IsScratch())
            .Select(mount => mount.Volume?.Driver?.Name)
            .Where(driver => driver is { Length: > 0 } and not LocalVolumes)
            .Select(driver => $"Volume/{driver}");
        return [.. logs is null ? volumes : volumes.Append(logs)];
    }

    /// <summary>If an engine lists no plugin of this kind, the plugin is assumed to be present.</summary>
    public static bool IsInstalled(string requested, ImmutableArray<string> plugins)
    {
        var kind = requested[..(requested.IndexOf('/') + 1)];
        return !plugins.Any(plugin => plugin.StartsWith(kind, StringComparison.Ordinal))
            || plugins.Contains(requested) || plugins.Contains($"{requested}:latest");
    }
}
