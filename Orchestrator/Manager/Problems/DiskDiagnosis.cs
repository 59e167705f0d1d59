namespace Orchestrator.Manager.Problems;

internal static class DiskDiagnosis
{
    private const string Remedy =
        "free disk space on the node (swarmnet image prune, docker image prune, docker builder prune), or ";

    /// <returns>null if the reason is null or empty</returns>
    public static Finding? Full(string node, string? reason) => string.IsNullOrEmpty(reason)
        ? null
        : new(Severity.Error, "disk", $"the disk of {node} is full: {reason}",
            "the node takes no new tasks; its own tasks continue", $"{Remedy}lower its --min-free-disk");

    public static Finding AlmostFull(string node, string reason) => new(
        Severity.Warn, "disk", $"the disk of {node} will soon be full: {reason}",
        "removing unneeded images has not freed enough space", $"{Remedy}enlarge the disk");

    public static Finding OfVolume(string node, string reason) => new(
        Severity.Warn, "disk", $"a disk with a volume on {node} will soon be full: {reason}",
        "the task's writes fail once it is full", "delete data in the volume, or enlarge its disk");
}
