using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Decides which data each project path has. A volume is named after the path that first had it, its "volume
/// path": if the Compose file moves and <c>./data</c> becomes <c>../data</c>, the volume path stays <c>./data</c>. The
/// stack's path table records both. A change that the table cannot explain is refused. Pure.</summary>
internal sealed class PathResolver
{
    private readonly StackPlan _plan;
    private readonly DeployedPaths _deployed;
    private readonly VolumeKey _key;

    /// <summary>The planned paths with their normalized sources, outermost first.</summary>
    private readonly List<(string Path, string Source)> _planned;

    /// <summary>The volume path of each planned path that is decided.</summary>
    private readonly Dictionary<string, string> _resolved = new(StringComparer.Ordinal);

    /// <summary>The decided paths that pass their volume path on to their relatives.</summary>
    private readonly List<RecordedPathDto> _moves = [];

    /// <summary>The table's volumes, updated with the keys and the planned paths that have claimed them.</summary>
    private readonly List<RecordedPathDto> _owners;

    public PathResolver(StackPlan plan, DeployedPaths deployed)
    {
        (_plan, _deployed, _key) = (plan, deployed, new(plan.Name, deployed));
        _planned =
        [
            .. plan.ProjectPaths.Select(pair => (Path: pair.Value, Source: StackPaths.Normalize(pair.Key)))
                .DistinctBy(item => item.Path).OrderBy(item => PathNames.DepthOf(item.Path)),
        ];
        _owners = [.. deployed.RecordedVolumes];
    }

    /// <summary>Reports the paths that take over the data of another path in this deployment.</summary>
    public List<string> Notes { get; } = [];

    private IEnumerable<(string Path, string Source)> Undecided =>
        _planned.Where(item => !_resolved.ContainsKey(item.Path));

    /// <returns>the plan with volume paths in place of its project paths</returns>
    /// <exception cref="CliException">a path may or may not have the data of another</exception>
    public StackPlan Resolve()
    {
        // The order is the precedence.
        ApplyKeys();
        ClaimRecords((record, _, source) => record.Source == source); // the same folder, wherever the file is now
        ClaimRecords((record, path, _) => record.Path == path); // the same path, in any checkout
        foreach (var (path, source) in Undecided)
            _resolved[path] = Inherited(path) ?? RelativeOfOwner(path, source) ?? OwnVolumePath(path);
        RequireNoSharedVolume();
        foreach (var (path, _) in _planned.Where(item => !IsInsideMove(item.Path)))
            RequireNoAbandonedVolume(path);
        return _plan with
        {
            ProjectPaths = _plan.ProjectPaths.SetItems(
                _plan.ProjectPaths.Select(pair => KeyValuePair.Create(pair.Key, _resolved[pair.Value]))),
            WrittenPaths = _plan.ProjectPaths,
        };
    }

    private void ApplyKeys()
    {
        foreach (var (source, volume) in _plan.PathVolumes)
        {
            var path = _plan.ProjectPaths[source];
            var owner = Entry(path, StackPaths.Normalize(source), _key.Resolve(path, volume));
            _owners.RemoveAll(other => other.VolumePath == owner.VolumePath || other.Path == path);
            _owners.Add(owner);
            _moves.Add(owner);
            _resolved[path] = owner.VolumePath;
        }
        // A key also overrides the records of the paths inside its folder.
        foreach (var (path, _) in Undecided.Where(item => IsInsideMove(item.Path)))
            _resolved[path] = Inherited(path)!;
    }

    private void ClaimRecords(Func<RecordedPathDto, string, string, bool> matches)
    {
        foreach (var (path, source) in Undecided)
            if (_owners.Find(record => matches(record, path, source) && !IsClaimed(record)) is { } found)
                Claim(path, source, found);
    }

    private void Claim(string path, string source, RecordedPathDto record)
    {
        var owner = Entry(path, source, record.VolumePath);
        _owners[_owners.IndexOf(record)] = owner;
        _resolved[path] = owner.VolumePath;
        if (path != owner.VolumePath)
            _moves.Add(owner);
        if (path != record.Path)
            Notes.Add($"{path} was {record.Path}, and keeps the data of that path.");
    }

    /// <summary>A path inside or around a moved path moves with it. The closest one decides.</summary>
    private string? Inherited(string path) => _moves.OrderByDescending(move => PathNames.DepthOf(move.Path))
        .Select(move => PathSpelling.Translate(path, move.Path, move.VolumePath)).OfType<string>().FirstOrDefault();

    /// <summary>A new path inside or around a recorded folder shows that folder's data.</summary>
    private string? RelativeOfOwner(string path, string source)
    {
        if (_deployed.MountsUploadOrVolume(path))
            return null;
        var owners = _owners.OrderByDescending(owner => PathNames.DepthOf(owner.Path)).ToList();
        return owners.Select(owner => PathSpelling.Translate(source, owner.Source, owner.VolumePath))
            .Concat(owners.Select(owner => PathSpelling.Translate(path, owner.Path, owner.VolumePath)))
            .OfType<string>().FirstOrDefault(volumePath => volumePath != path && _deployed.ReachesVolume(volumePath)
                && !_resolved.ContainsValue(volumePath));
    }

    /// <exception cref="CliException">the volume of that name belongs to another path</exception>
    private string OwnVolumePath(string path) =>
        MovedOwnerAround(path) is { } owner ? throw _key.Ambiguity(path, owner) : path;

    /// <summary>Finds a path that is now spelled differently, and whose data this path would get by its name.</summary>
    private RecordedPathDto? MovedOwnerAround(string path) => _owners.Find(owner => owner.Path != owner.VolumePath
        && PathNames.Overlap(owner.VolumePath, path) && !PathNames.Overlap(owner.Path, path)
        && (owner.VolumePath == path || _deployed.ReachesVolume(path)));

    /// <summary>Two paths may have the same volume only if both name it with the key.</summary>
    private void RequireNoSharedVolume()
    {
        var keyed = _plan.PathVolumes.Keys.Select(source => _plan.ProjectPaths[source]).ToHashSet();
        var entries = _planned.Select(item => Entry(item.Path, item.Source, _resolved[item.Path]));
        foreach (var group in entries.GroupBy(entry => entry.VolumePath).Where(group => group.Count() > 1))
            if (group.FirstOrDefault(entry => !keyed.Contains(entry.Path)) is { } second)
                throw _key.Ambiguity(second.Path, group.First(entry => entry != second));
    }

    /// <summary>Fails if a writable path would start empty while a volume loses its path. That volume is mounted now,
    /// or belongs to a stack that was removed.</summary>
    private void RequireNoAbandonedVolume(string path)
    {
        var isWritten = _plan.Services.SelectMany(service => service.Spec.Mounts())
            .Any(mount => !mount.ReadOnly && _plan.ProjectPaths.GetValueOrDefault(mount.Source ?? "") == path);
        if (!isWritten || _deployed.MountsUploadOrVolume(_resolved[path]) || _deployed.ReachesVolume(_resolved[path]))
            return;
        var unrecorded = PathSpelling.WithLeadingDots(path).Concat(_deployed.KnownVolumePaths)
            .Where(other => !_owners.Exists(owner => owner.VolumePath == other))
            .Select(other => Entry(other, source: "", other));
        if (_owners.Concat(unrecorded).FirstOrDefault(IsAbandoned) is { } earlier)
            throw _key.Ambiguity(path, earlier);

        bool IsAbandoned(RecordedPathDto other) => _deployed.VolumeOf(other.VolumePath) is { } volume
            && (!_deployed.HasServices || _deployed.IsMounted(volume))
            && !_resolved.Values.Any(kept => PathNames.Overlap(kept, other.VolumePath));
    }

    private bool IsInsideMove(string path) => _moves.Exists(move => PathLayout.IsAtOrBelow(path, move.Path));

    private bool IsClaimed(RecordedPathDto record) => _resolved.ContainsValue(record.VolumePath);

    private static RecordedPathDto Entry(string path, string source, string volumePath) =>
        new() { Path = path, Source = source, VolumePath = volumePath };
}
