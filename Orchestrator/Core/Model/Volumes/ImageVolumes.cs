namespace Orchestrator.Core.Model;

/// <summary>Warns about the <c>VOLUME</c> paths of an image that no mount targets exactly. Docker creates an anonymous
/// volume there, even if a parent directory is mounted, so the next task starts without the data.</summary>
public static class ImageVolumes
{
    public const int MaxPaths = 8;

    public const string Risk = "its data is lost whenever a task is replaced, and is in no backup";

    /// <param name="declared">the <c>VOLUME</c> paths of the container's image</param>
    /// <returns>the paths without a mount, sorted and safe to print</returns>
    public static IEnumerable<string> Unmounted(ContainerSpec container, IEnumerable<string> declared) => declared
        .Select(Normalize).Except(container.Mounts.Select(mount => Normalize(mount.Target)))
        .Where(path => !path.Any(char.IsControl)).Order(StringComparer.Ordinal).Take(MaxPaths);

    public static string Warning(ServiceSpec spec, string path) =>
        $"{Problem(spec, path)}: {Risk}. To keep it, {Remedy(spec, path)}";

    public static string Problem(ServiceSpec spec, string path) =>
        $"an image of service {Namespaces.Qualify(spec.Namespace, spec.Name)} declares VOLUME {path}, which no mount "
        + "covers";

    public static string Remedy(ServiceSpec spec, string path)
    {
        var parent = WritableMounts.Of(spec.Template).Select(mount => Normalize(mount.Target))
            .Where(target => path.StartsWith($"{target}/", StringComparison.Ordinal)).MaxBy(target => target.Length);
        var remedy = parent is null
            ? $"mount a named volume at {path}"
            : $"mount a named volume at {path} itself (the mount at {parent} does not include it)";
        return $"{remedy}. That replaces the tasks, so copy any existing data out first";
    }

    private static string Normalize(string path) =>
        "/" + string.Join('/', path.Split('/').Where(name => name is not ("" or ".")));
}
