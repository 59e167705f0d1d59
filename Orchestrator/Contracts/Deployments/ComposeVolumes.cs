using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Contracts;

/// <summary>Gives volumes their meaning under Docker Compose, by rewriting the mounts of planned services:
/// 1. An anonymous volume, or an image's <c>VOLUME</c>, becomes a named volume for each replica.
/// 2. <c>volumes_from</c> becomes the mounts of the source's first replica.
/// 3. Replicas that share a volume get one copy.
/// Applying it again changes nothing, so the manager repeats it once the images are known. Pure.</summary>
/// <param name="imageVolumes">the <c>VOLUME</c> paths of a service's image</param>
public sealed class ComposeVolumes(
    string stack, IEnumerable<DesiredServiceDto> services, Func<ServiceSpecDto, IEnumerable<string>> imageVolumes)
{
    public const string Slot = "{{.Task.Slot}}";

    private readonly Dictionary<string, DesiredServiceDto> _pending =
        services.DistinctBy(service => service.Spec.Name).ToDictionary(service => service.Spec.Name!);

    private readonly Dictionary<string, IReadOnlyList<MountDto>> _done = [];

    /// <summary>The mount stands for an anonymous volume, or for an image's <c>VOLUME</c>.</summary>
    public static bool IsGenerated(MountDto mount) =>
        mount.VolumeOptions?.Labels?.ContainsKey(StackLabels.AnonymousVolume) == true;

    public static bool IsAnonymous(MountDto mount) => mount is { Type: "volume", Source: null or "" };

    public static string TargetOf(MountDto mount) => MountSources.Normalize(mount.Target ?? "");

    /// <summary>Also the targets of uploads, which have left the mounts.</summary>
    public static IEnumerable<string> CoveredTargets(ContainerSpecDto container) =>
        (container.Mounts ?? []).Select(TargetOf).Concat(
            from secret in container.Secrets ?? []
            where secret.File?.Name?.StartsWith(UploadNames.Target, StringComparison.Ordinal) == true
            select MountSources.Normalize(secret.File!.Name![UploadNames.Target.Length..]));

    public void Apply()
    {
        foreach (var name in _pending.Keys.ToList())
            Rewrite(name);
    }

    /// <returns>the service's new mounts; empty within a cycle of sources</returns>
    private IReadOnlyList<MountDto> Rewrite(string name)
    {
        if (!_pending.Remove(name, out var service))
            return _done.GetValueOrDefault(name, []);
        var (spec, container) = (service.Spec, service.Spec.TaskTemplate!.ContainerSpec!);
        List<MountDto> mounts = [.. container.Mounts ?? []];
        var covered = CoveredTargets(container).ToHashSet();
        foreach (var source in (service.VolumesFrom ?? []).Reverse()) // as in Docker, the last source wins
            mounts.AddRange(Rewrite(source.Service)
                .Where(mount => mount.Type != "tmpfs" && covered.Add(TargetOf(mount)))
                .Select(mount => Inherited(mount, source)));
        // A job's tasks are not replicas that could keep a volume.
        if (spec.Mode is { Replicated: not null } or { Global: not null })
        {
            var declared = imageVolumes(spec).Select(MountSources.Normalize).Order(StringComparer.Ordinal);
            foreach (var path in declared.Where(covered.Add))
                mounts.Add(new MountDto { Type = "volume", Target = path });
            mounts = mounts.ConvertAll(mount => IsAnonymous(mount) ? Named(spec, mount) : mount);
        }
        container.Mounts = mounts.Count > 0 ? mounts.ConvertAll(AsSingleCopy) : null;
        return _done[name] = mounts;
    }

    private static MountDto Inherited(MountDto mount, VolumeSourceDto source) => mount with
    {
        Source = mount.Source?.Replace(Slot, "1", StringComparison.Ordinal),
        ReadOnly = mount.ReadOnly || source.ReadOnly,
    };

    /// <summary>A global service has one copy of the name on each node.</summary>
    private MountDto Named(ServiceSpecDto spec, MountDto mount)
    {
        var name = PathNames.AnonymousVolumeOf(spec.Name!, TargetOf(mount));
        var named = mount with { Source = spec.Mode?.Global is null ? $"{name}-{Slot}" : name };
        return WithLabel(WithLabel(named, StackLabels.Namespace, stack), StackLabels.AnonymousVolume, TargetOf(mount));
    }

    private static MountDto AsSingleCopy(MountDto mount) =>
        mount is { Type: "volume", Source.Length: > 0 } && !mount.IsScratch()
        && !mount.Source.Contains(Slot, StringComparison.Ordinal)
            ? WithLabel(mount, ContainerOptions.SingleCopyLabel, "true")
            : mount;

    private static MountDto WithLabel(MountDto mount, string label, string value)
    {
        var options = mount.VolumeOptions ?? new VolumeOptionsDto();
        var labels = (options.Labels ?? ImmutableSortedDictionary<string, string>.Empty)
            .ToImmutableSortedDictionary(StringComparer.Ordinal);
        return mount with { VolumeOptions = options with { Labels = labels.SetItem(label, value) } };
    }
}
