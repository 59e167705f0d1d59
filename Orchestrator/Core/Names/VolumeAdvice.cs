namespace Orchestrator.Core.Names;

/// <summary>Remedies for unavailable data. Commands that keep the data come before those that lose it.</summary>
public static class VolumeAdvice
{
    /// <summary>For a volume that was deleted, or whose node is down or was removed.</summary>
    /// <param name="arguments">the volume's name, with the namespace flag</param>
    public static string Lost(string arguments) =>
        $"restore a backup: swarmnet volume restore {arguments}; or {StartEmpty(arguments)}";

    /// <summary>For a volume whose node is down or was removed.</summary>
    public static string NodeLost(string node, string arguments) =>
        $"restore the node's volumes from their backups: swarmnet node replace {node}; or {StartEmpty(arguments)}";

    /// <summary>For a volume whose node responds, but does not run its task.</summary>
    public static string Movable(string arguments) =>
        $"move the data: swarmnet volume move {arguments} NODE; or {StartEmpty(arguments)}";

    public static string StartEmpty(string arguments) =>
        $"start with an empty volume: swarmnet volume reset {arguments}";
}
