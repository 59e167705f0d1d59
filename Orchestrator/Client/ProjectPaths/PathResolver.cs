using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Decides which volume each project path has. A volume is named after the path that first had it, its "volume
/// path": if the Compose file moves and <c>./data</c> becomes <c>../data</c>, the volume path stays <c>./data</c>. The
/// stack's path table records both. A change that the table cannot explain is refused. Pure; single use.</summary>
internal sealed class PathResolver(StackPlan plan, DeployedPaths deployed)
{
    private readonly VolumeKey _key = new(plan.Name, deployed);

    /// <summary>Outermost first. An entry's volume path is empty until it is decided.</summary>
    private readonly List<RecordedPathDto> _planned =
    [
        .. plan.ProjectPaths.DistinctBy(pair => pair.Value).OrderBy(pair => PathNames.DepthOf(pair.Value))
            .Select(pair => new RecordedPathDto { Path = pair.Value, Source = StackPaths.Normalize(pair.Key) }),
    ];

    /// <summary>Reports the paths that take over the data of another path in this deployment.</summary>
    public List<string> Notes { get; } = [];

    private IEnumerable<RecordedPathDto> Undecided => _planned.Where(entry => entry.VolumePath.Length == 0);

    /// <summary>The decided paths, and the table's entries whose volumes none of them has. Innermost first.</summary>
    private IEnumerable<RecordedPathDto> Owners => _planned.Where(entry => entry.VolumePath.Length > 0)
        .Concat(deployed.RecordedVolumes.Where(entry => !IsTaken(entry.VolumePath)))
        .OrderByDescending(entry => PathNames.DepthOf(entry.Path));

    /// <returns>the plan with volume paths in place of its project paths</returns>
    /// <exception cref="CliException">a path may or may not have the data of another</exception>
    public StackPlan Resolve()
    {
        // The order is the precedence. A key covers the paths inside its folder.
        foreach (var (source, volume) in plan.PathVolumes.OrderBy(pair => pair.Key.Length))
        {
            var (path, volumePath) = (plan.ProjectPaths[source], _key.Resolve(plan.ProjectPaths[source], volume));
            foreach (var entry in _planned.Where(entry => PathLayout.IsAtOrBelow(entry.Path, path)))
                entry.VolumePath = Translate(entry.Path, path, volumePath)!;
        }
        var others = Undecided.ToList();
        Claim(entry => entry.Source); // the same folder, wherever the file is now
        Claim(entry => entry.Path); // the same path, in any checkout
        foreach (var entry in Undecided)
            entry.VolumePath = NestedVolumePath(entry) ?? OwnVolumePath(entry.Path);
        foreach (var entry in others)
            if ((_planned.Find(other => other != entry && other.VolumePath == entry.VolumePath) ?? AbandonedFor(entry))
                is { } earlier)
                throw _key.Ambiguity(entry.Path, earlier);
        return plan with
        {
            ProjectPaths = plan.ProjectPaths.SetItems(plan.ProjectPaths.Select(
                pair => KeyValuePair.Create(pair.Key, _planned.First(entry => entry.Path == pair.Value).VolumePath))),
            WrittenPaths = plan.ProjectPaths,
        };
    }

    /// <param name="final">the plan with its volumes and uploads</param>
    /// <returns>the stack's new path table; null if it does not change</returns>
    public PathTableDto? TableAfter(StackPlan final)
    {
        var mounted = DeployedPaths.VolumePathsIn(final.Services.Select(service => service.Spec)).ToList();
        var volumes = _planned.FindAll(entry => entry.VolumePath is var path && !final.ProjectPaths.ContainsValue(path)
            && (deployed.ReachesVolume(path) || mounted.Exists(other => PathNames.Overlap(other, path))));
        // A path that leaves the files keeps its entry, so that it finds its data when it returns.
        volumes.AddRange(deployed.RecordedVolumes
            .FindAll(old => !volumes.Exists(entry => entry.Path == old.Path || entry.VolumePath == old.VolumePath)));
        return volumes.ToHashSet().SetEquals(deployed.RecordedVolumes) ? null : new() { Paths = volumes };
    }

    /// <summary>Given that the path <paramref name="known"/> corresponds to <paramref name="counterpart"/>, finds the
    /// counterpart of a descendant or an ancestor.</summary>
    /// <returns>null if there is none</returns>
    private static string? Translate(string path, string known, string counterpart)
    {
        if (PathNames.RelativePath(outer: known, inner: path) is { } subpath)
            return subpath.Length == 0
                ? counterpart
                : Path.Join(counterpart == PathNames.ProjectRoot ? "." : counterpart, subpath);
        // An ancestor: if ./app/data/db is ./data/db, then ./app/data is ./data. The suffix is "db" in both.
        return PathNames.RelativePath(outer: path, inner: known) is not { } suffix ? null : PathNames
            .WithParents(counterpart).FirstOrDefault(parent => PathNames.RelativePath(parent, counterpart) == suffix);
    }

    private bool IsTaken(string volumePath) => _planned.Exists(entry => entry.VolumePath == volumePath);

    private void Claim(Func<RecordedPathDto, string> keyOf)
    {
        foreach (var entry in Undecided)
            if (deployed.RecordedVolumes.FirstOrDefault(one => keyOf(one) == keyOf(entry) && !IsTaken(one.VolumePath))
                is { } record)
            {
                entry.VolumePath = record.VolumePath;
                if (entry.Path != record.Path)
                    Notes.Add($"{entry.Path} was {record.Path}, and keeps the data of that path.");
            }
    }

    /// <summary>A new path inside or around a known folder shows that folder's data. The closest one decides.</summary>
    private string? NestedVolumePath(RecordedPathDto entry) => Owners
        .Select(owner => Translate(entry.Source, owner.Source, owner.VolumePath))
        .Concat(Owners.Select(owner => Translate(entry.Path, owner.Path, owner.VolumePath))).OfType<string>()
        .FirstOrDefault(path => path != entry.Path && !IsTaken(path) && deployed.ReachesVolume(path)
            && !deployed.MountsUploadOrVolume(entry.Path));

    /// <exception cref="CliException">the volume of that name belongs to a path that is spelled differently now
    /// </exception>
    private string OwnVolumePath(string path) => Owners.FirstOrDefault(owner =>
        PathNames.Overlap(owner.VolumePath, path) && !PathNames.Overlap(owner.Path, path)
        && (owner.VolumePath == path || deployed.ReachesVolume(path))) is { } moved
        ? throw _key.Ambiguity(path, moved)
        : path;

    /// <summary>If a writable path would start empty, finds a volume that loses its path. That volume is mounted now,
    /// or belongs to a stack that was removed.</summary>
    private RecordedPathDto? AbandonedFor(RecordedPathDto entry)
    {
        var isWritten = plan.Services.SelectMany(service => service.Spec.Mounts())
            .Any(mount => !mount.ReadOnly && plan.ProjectPaths.GetValueOrDefault(mount.Source ?? "") == entry.Path);
        if (!isWritten || deployed.MountsUploadOrVolume(entry.VolumePath) || deployed.ReachesVolume(entry.VolumePath))
            return null;
        return deployed.RecordedVolumes
            .Concat(deployed.KnownVolumePaths.Select(path => new RecordedPathDto { Path = path, VolumePath = path }))
            .FirstOrDefault(other => deployed.VolumeOf(other.VolumePath) is { } volume
                && (!deployed.HasServices || deployed.IsMounted(volume))
                && !_planned.Exists(kept => PathNames.Overlap(kept.VolumePath, other.VolumePath)));
    }
}
