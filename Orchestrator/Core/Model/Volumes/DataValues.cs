using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>The values of all mounts of a revision.</summary>
[MessagePackObject]
public sealed record DataValues
{
    private static readonly MountValues ImageVolume = new() { Scope = MountScope.Replica };

    /// <summary>One for each source and target of the spec's mounts, and those for image volumes that differ from the
    /// default.</summary>
    [Key(0)] public ImmutableArray<MountValues> Mounts { get; init; } = [];

    /// <summary>An image's volumes at or below these paths are not kept. Null stands for the first such list, so that
    /// no revision has to repeat it.</summary>
    [Key(1)] public ImmutableArray<string>? StoredTemporaryPaths { get; init; }

    /// <summary>A database server on storage that several nodes reach is replaced although its node is only down.
    /// </summary>
    [Key(2)] public bool ServersFailOver { get; init; }

    /// <returns>null if the revision has no such mount</returns>
    public MountValues? Find(Mount mount)
    {
        var target = MountSources.Normalize(mount.Target);
        foreach (var values in Mounts)
            if (values.Source == mount.Source && values.Target == target)
                return values;
        return null;
    }

    /// <summary>For a volume without a name: one that the spec states, or one at a <c>VOLUME</c> path of the image.
    /// </summary>
    /// <param name="container">the name of the pod's container; empty for the main one</param>
    /// <param name="path">normalized</param>
    public MountValues OfUnnamed(string container, string path)
    {
        if (At(path) is { } own)
            return own;
        var values = (At("") ?? ImageVolume) with { Container = container, Target = path };
        var temporary = StoredTemporaryPaths ?? UnstoredMounts.TemporaryPaths;
        return values.Backing != Backing.None && temporary.Any(parent => MountSources.IsWithin(path, parent))
            ? values.With(Backing.None, MountRow.Temporary)
            : values;

        MountValues? At(string target) => Mounts.FirstOrDefault(
            item => item.Source.Length == 0 && item.Container == container && item.Target == target);
    }

    /// <summary>A host path that a container usually only reads, although Compose files often omit <c>:ro</c>.
    /// </summary>
    public bool IsConfiguration(Mount mount) =>
        mount.Type == MountType.Bind && Find(mount)?.Content is MountContent.Configuration or MountContent.SingleFile;

    /// <summary>The writable mounts of a container, without sockets, devices and system directories.</summary>
    public IEnumerable<Mount> DataOf(ContainerSpec container) =>
        WritableMounts.Of(container).Where(mount => Find(mount) is not { Content: MountContent.System });

    /// <inheritdoc cref="DataOf(ContainerSpec)"/>
    public IEnumerable<Mount> DataOf(TaskTemplate template) => template.AllContainers().SelectMany(DataOf);
}
