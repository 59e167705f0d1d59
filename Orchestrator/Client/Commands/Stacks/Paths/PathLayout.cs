using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Decides whether each relative bind mount path, such as <c>./data</c>, becomes a volume or a read-only
/// upload of the local files. A <see cref="PathRoot"/> is one such volume or upload, named after its path.</summary>
internal sealed class PathLayout(Invocation cli, StackPlan plan, DeployedPaths deployed, List<ProjectMount> bindMounts)
{
    public List<PathRoot> Roots { get; } = [];

    public List<PathMount> Mounts { get; } = [];

    public void Plan(List<string> warnings)
    {
        KeepExistingVolumes(warnings);
        AddVolumesForWriters();
        foreach (var path in bindMounts.Select(bind => bind.Name).Distinct())
            if (EnclosingVolume(path) is null) // step 3: any path outside the volumes becomes a read-only upload
                Roots.Add(new PathRoot(plan.Name, path, Read(path), Volume: null));
        Mounts.AddRange(bindMounts.SelectMany(MountsFor));
    }

    /// <summary>Step 1: a path that has a volume keeps it, unless all its writers have added <c>:ro</c>. Visits the
    /// innermost paths first, because reading a folder skips the volumes inside it.</summary>
    private void KeepExistingVolumes(List<string> warnings)
    {
        foreach (var path in deployed.OverlappingVolumePaths([.. bindMounts.Select(bind => bind.Name)])
            .OrderByDescending(PathNames.DepthOf))
        {
            var tree = Read(path);
            if (SwitchesToReadOnlyUpload(path, tree, warnings))
                continue;
            if (deployed.HasVolume(PathNames.FileVolumeOf(plan.Name, path))) // a volume that holds a single file
                AddVolume(path, tree, isFile: true);
            else if (!tree.IsFile) // ignore a folder volume that was created while this file was missing
                AddVolume(path, tree, isFile: false);
        }
    }

    /// <summary>Whether a path stops using its volume, which is not removed, and is uploaded instead.</summary>
    private bool SwitchesToReadOnlyUpload(string path, LocalTree tree, List<string> warnings)
    {
        var (mounts, volume) = (bindMounts.FindAll(bind => bind.Name == path), deployed.VolumeOf(path)!);
        var isWritten = bindMounts.Exists(bind => IsWritable(bind) && IsAtOrBelow(path, bind.Name));
        if (mounts.Count == 0 || isWritten)
            return false;
        if (!deployed.IsMounted(volume)) // no service mounts it: an earlier deployment may have made the switch
            return deployed.UploadsOf(path).Any();
        var writers = deployed.NamesOfServicesWriting(volume).ToList();
        var allWritersAddedRo = writers.Count > 0 && !writers.Except(mounts.Select(b => b.Service.Spec.Name)).Any();
        var nestedWriterNeedsVolume = bindMounts.Exists(
            bind => IsWritable(bind) && IsBelow(bind.Name, path) && !deployed.HasVolumeForPath(bind.Name));
        if (!tree.HasFiles || !allWritersAddedRo || nestedWriterNeedsVolume)
            return false;
        warnings.Add($"{path} is now a read-only upload. Volume {volume} keeps what tasks wrote there, and is "
            + "mounted again if you remove :ro");
        return true;
    }

    /// <summary>Step 2: a writable path gets a volume, unless it looks like configuration or remains an upload. Visits
    /// the outermost paths first, because a nested path shares the volume that encloses it.</summary>
    private void AddVolumesForWriters()
    {
        foreach (var writers in bindMounts.Where(IsWritable).GroupBy(bind => bind.Name)
            .OrderBy(group => PathNames.DepthOf(group.Key)))
        {
            if (EnclosingVolume(writers.Key) is not null)
                continue;
            var tree = Read(writers.Key);
            if (!PathUploads.IsConfiguration(plan, writers, tree) && !writers.All(bind => RemainsUpload(bind, tree)))
                AddVolume(writers.Key, tree, tree.IsFile);
        }
    }

    /// <summary>A single file or empty path that was uploaded to this target stays so, unless it has :rw.</summary>
    private bool RemainsUpload(ProjectMount bind, LocalTree tree) => !plan.ExplicitlyWritable.Contains(bind.Source)
        && (!tree.HasFiles || tree.IsFile)
        && deployed.UploadsOf(bind.Name).Any(file => file.Name == UploadNames.Target + bind.Target);

    private void AddVolume(string path, LocalTree tree, bool isFile) => Roots.Add(new PathRoot(plan.Name, path, tree,
        isFile ? PathNames.FileVolumeOf(plan.Name, path) : PathNames.VolumeOrSecretOf(plan.Name, path)));

    private PathRoot? EnclosingVolume(string path) => Roots
        .Where(root => root.Volume is not null && IsAtOrBelow(path, root.Name))
        .MaxBy(root => PathNames.DepthOf(root.Name));

    public IEnumerable<(PathRoot Root, string Relative)> VolumesInside(string path) =>
        from root in Roots.OrderBy(root => root.Name, StringComparer.Ordinal)
        let relative = PathNames.RelativePath(path, root.Name)
        where root.Volume is not null && relative is { Length: > 0 }
        select (root, relative);

    /// <summary>Reads a path's local files. The path is not resolved against the Compose file, because a path keeps its
    /// old name after that file has moved. It is resolved against the closest mount's absolute source.</summary>
    private LocalTree Read(string path)
    {
        var closest = bindMounts.Where(bind => PathNames.Overlap(bind.Name, path))
            .MinBy(bind => Math.Abs(PathNames.DepthOf(bind.Name) - PathNames.DepthOf(path)))!;
        var relative = PathNames.RelativePath(closest.Name, path) // null if the path is a parent of that mount
            ?? string.Join('/', PathNames.RelativePath(path, closest.Name)!.Split('/').Select(_ => ".."));
        var absolute = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Join(closest.Source, relative)));
        return LocalTree.Read(cli.Context, absolute, excluded: [.. VolumesInside(path).Select(item => item.Relative)]);
    }

    /// <summary>The bind mount's replacement, and a mount for each nested volume that no other mount covers.</summary>
    private IEnumerable<PathMount> MountsFor(ProjectMount bind)
    {
        var outer = EnclosingVolume(bind.Name) ?? Roots.First(root => root.Name == bind.Name);
        yield return new PathMount(bind, outer, bind.Target, PathNames.RelativePath(outer.Name, bind.Name)!);
        var covered = bind.Container.Mounts!.Select(mount => mount.Target!.TrimEnd('/'))
            .Where(target => IsBelow(target, bind.Target)).ToList();
        foreach (var (nested, relative) in VolumesInside(bind.Name))
        {
            var target = Path.Join(bind.Target, relative);
            if (!covered.Exists(other => IsAtOrBelow(target, other)))
                yield return new PathMount(bind, nested, target, Subpath: "");
        }
    }

    public static bool IsWritable(ProjectMount bind) => !bind.Mount.ReadOnly;

    private static bool IsAtOrBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is not null;

    private static bool IsBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is { Length: > 0 };
}
