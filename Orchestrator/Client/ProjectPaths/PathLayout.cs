using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Assigns a storage to each bind mount of a project path: a volume, or a read-only upload of the local files.
/// <see cref="VolumeRules"/> chooses between the two. This class handles nested paths. For example, <c>./data/logs</c>
/// becomes the subpath <c>logs</c> of the volume of <c>./data</c>, unless it already has a volume of its own.</summary>
internal sealed class PathLayout(Invocation cli, StackPlan plan, DeployedPaths deployed, List<ProjectMount> binds)
{
    private readonly VolumeRules _rules = new(plan, deployed, binds);

    public List<ProjectMount> Binds => binds;

    public List<PathStorage> Storages { get; } = [];

    public List<PathMount> Mounts { get; } = [];

    public List<string> Warnings { get; } = [];

    private List<string> Paths => [.. binds.Select(bind => bind.ProjectPath).Distinct()];

    /// <summary>Reads the local files. Changes and prints nothing.</summary>
    public PathLayout Plan()
    {
        KeepExistingVolumes();
        AddVolumesForWriters();
        foreach (var path in Paths.Where(path => EnclosingVolume(path) is null))
            Storages.Add(new(plan.Name, path, ReadLocalFiles(path), Volume: null) { Name = NameOf(path) });
        Mounts.AddRange(binds.SelectMany(MountsFor));
        return this;
    }

    public IEnumerable<(PathStorage Volume, string Relative)> VolumesInside(string path) =>
        from storage in Storages.OrderBy(storage => storage.ProjectPath, StringComparer.Ordinal)
        let relative = PathNames.RelativePath(path, storage.ProjectPath)
        where storage.Volume is not null && relative is { Length: > 0 }
        select (storage, relative);

    public static bool IsAtOrBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is not null;

    public static bool IsBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is { Length: > 0 };

    /// <summary>Visits the innermost paths first, because reading a folder skips the volumes inside it.</summary>
    private void KeepExistingVolumes()
    {
        foreach (var path in deployed.OverlappingVolumePaths(Paths).OrderByDescending(PathNames.DepthOf))
        {
            var tree = ReadLocalFiles(path);
            var isFile = deployed.HasVolume(PathNames.FileVolumeOf(plan.Name, path));
            if (!_rules.IsUploadNow(path, tree))
            {
                if (isFile || !tree.IsFile) // ignore a folder volume that was created while this file was missing
                    AddVolume(path, tree, isFile);
            }
            else if (deployed.IsMounted(deployed.VolumeOf(path)!))
                Warnings.Add($"{NameOf(path)} is now a read-only upload. Volume {deployed.VolumeOf(path)} keeps what "
                    + "tasks wrote there, and is mounted again if you remove :ro");
        }
    }

    /// <summary>Visits the outermost paths first, because a nested path shares the volume that encloses it.</summary>
    private void AddVolumesForWriters()
    {
        var writersByPath = binds.Where(bind => bind.IsWritable).GroupBy(bind => bind.ProjectPath);
        foreach (var writers in writersByPath.OrderBy(group => PathNames.DepthOf(group.Key)))
        {
            if (EnclosingVolume(writers.Key) is not null)
                continue;
            var tree = ReadLocalFiles(writers.Key);
            if (_rules.NeedsVolume(writers, tree))
                AddVolume(writers.Key, tree, tree.IsFile);
        }
    }

    private void AddVolume(string path, LocalTree tree, bool isFile)
    {
        var volume = isFile ? PathNames.FileVolumeOf(plan.Name, path) : PathNames.VolumeOrSecretOf(plan.Name, path);
        Storages.Add(new PathStorage(plan.Name, path, tree, volume) { Name = NameOf(path) });
    }

    private string NameOf(string path) =>
        binds.Find(bind => bind.ProjectPath == path) is { } found ? plan.WrittenPaths[found.Source] : path;

    /// <summary>The volume of the path itself, or else that of its closest parent.</summary>
    private PathStorage? EnclosingVolume(string path) => Storages
        .Where(storage => storage.Volume is not null && IsAtOrBelow(path, storage.ProjectPath))
        .MaxBy(storage => PathNames.DepthOf(storage.ProjectPath));

    /// <summary>Skips the nested volumes that have been added so far. The path is not resolved against the Compose
    /// file, because it keeps its old name after that file has moved. The closest mount's source locates it.</summary>
    private LocalTree ReadLocalFiles(string path)
    {
        var closest = binds.Where(bind => PathNames.Overlap(bind.ProjectPath, path))
            .MinBy(bind => Math.Abs(PathNames.DepthOf(bind.ProjectPath) - PathNames.DepthOf(path)))!;
        var relative = PathNames.RelativePath(closest.ProjectPath, path) // null if the path is a parent of that mount
            ?? string.Join('/', PathNames.RelativePath(path, closest.ProjectPath)!.Split('/').Select(_ => ".."));
        var absolute = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Join(closest.Source, relative)));
        return LocalTree.Read(cli.Context, absolute, excluded: [.. VolumesInside(path).Select(item => item.Relative)]);
    }

    /// <summary>The bind mount's replacement, and a mount for each nested volume that no other mount covers.</summary>
    private IEnumerable<PathMount> MountsFor(ProjectMount bind)
    {
        var path = bind.ProjectPath;
        var storage = EnclosingVolume(path) ?? Storages.First(upload => upload.ProjectPath == path);
        yield return new PathMount(bind, storage, bind.Target, PathNames.RelativePath(storage.ProjectPath, path)!);
        var covered = bind.Container.Mounts!.Select(mount => mount.Target!.TrimEnd('/'))
            .Where(target => IsBelow(target, bind.Target)).ToList();
        foreach (var (nested, relative) in VolumesInside(path))
        {
            var target = Path.Join(bind.Target, relative);
            if (!covered.Exists(other => IsAtOrBelow(target, other)))
                yield return new PathMount(bind, nested, target, Subpath: "");
        }
    }
}
