namespace Orchestrator.Control.Volumes;

/// <summary>A service being deployed, with the bind-mounted host paths that pin it to a node.</summary>
/// <param name="paths">the mount sources in the folder of a Compose file, and absolute paths with data</param>
public sealed class ServicePaths(ServiceSpec spec, IEnumerable<ProjectPath> paths)
{
    public ServiceSpec Spec => spec;

    public string Key { get; } = HostPathPins.KeyOf(spec);

    public ImmutableArray<ProjectPath> Paths { get; } = [.. paths];

    public ImmutableArray<string> LocalVolumeNames { get; } =
    [
        .. VolumeMounts.Of(spec, new(""), slot: 1).Where(mount => VolumeMounts.IsLocal(mount.Mount))
            .Select(mount => mount.Name),
    ];

    /// <summary>For each of the <see cref="Paths"/> that is absolute.</summary>
    public IReadOnlyDictionary<string, PathFacts> Facts { get; init; } = ImmutableDictionary<string, PathFacts>.Empty;

    public IEnumerable<ProjectPath> AbsolutePaths => Paths.Where(path => Facts.ContainsKey(path.Source));

    /// <summary>The service is being created, or no task of it has had a node. Its pin may still change.</summary>
    public bool IsUnplaced { get; init; }

    public bool AllowsFailover => ServiceOptions.VolumeFailover.Of(spec);

    public bool NeedsSeveralNodes
    {
        get
        {
            var maxPerNode = spec.Template.Placement?.MaxReplicasPerNode ?? 0;
            if (spec.Endpoint?.Ports.Any(port => port is { Mode: PublishMode.Host, Published: > 0, PublishedEnd: 0 })
                == true)
                maxPerNode = 1; // only one task per node can bind a fixed host port
            return spec.Mode.IsGlobal || (maxPerNode > 0 && AutoscaleOptions.MaxConcurrency(spec) > maxPerNode);
        }
    }

    /// <summary>Groups the services that must be on one node: they share paths, volumes or a network stack.</summary>
    public static IEnumerable<List<ServicePaths>> Groups(IEnumerable<ServicePaths> services)
    {
        var remaining = services.ToList();
        while (remaining.Find(service => !service.Paths.IsEmpty) is { } first)
        {
            remaining.Remove(first);
            List<ServicePaths> group = [first];
            for (var i = 0; i < group.Count; i++) // a breadth-first search
            {
                var linked = remaining.ToLookup(group[i].MustShareNodeWith);
                group.AddRange(linked[true]);
                remaining = [.. linked[false]];
            }
            yield return group;
        }
    }

    /// <summary>Whether all paths are known to exist on the node. That is never known of a project's paths.</summary>
    public bool ExistOn(Node node) => Paths.All(path => Facts.GetValueOrDefault(path.Source)?.ExistsOn(node) == true);

    public bool Overlaps(ProjectPath other) => Paths.Any(path => MountSources.Overlap(path.Source, other.Source));

    private bool MustShareNodeWith(ServicePaths other) => other.Paths.Any(Overlaps)
        || LocalVolumeNames.Intersect(other.LocalVolumeNames).Any() || DependsOn(other) || other.DependsOn(this);

    private bool DependsOn(ServicePaths other) => Dependencies.Of(spec).Any(one => one.Service == other.Spec.Name);
}
