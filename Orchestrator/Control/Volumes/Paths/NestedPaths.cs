namespace Orchestrator.Control.Volumes.Paths;

/// <summary>Locates the files of host paths. Nested paths show the same files, so a path below a managed copy is a part
/// of that copy, and the folders inside a copy follow it to another node. Pure.</summary>
public static class NestedPaths
{
    /// <summary>The other active copies on the node whose paths are above or below the copy's.</summary>
    public static IEnumerable<Volume> Around(StateSnapshot state, Volume copy) => copy.HostPath is null
        ? []
        : PathCopies.Around(state, copy.Namespace, copy.HostPath.Source)
            .Where(other => other.NodeId == copy.NodeId && other.Name != copy.Name).DistinctBy(other => other.Key);

    public static bool Contains(this Volume outer, Volume inner) => outer.HostPath is not null
        && inner.HostPath is not null && outer.Name != inner.Name
        && MountSources.IsWithin(inner.HostPath.Source, outer.HostPath.Source);

    /// <returns>the innermost managed copy at or above the path; null if the files are at the path itself</returns>
    /// <param name="node">null for any</param>
    public static Volume? HolderOf(StateSnapshot state, string ns, string path, NodeId? node) =>
        HolderAmong(PathCopies.Around(state, ns, path).Where(copy => (node ?? copy.NodeId) == copy.NodeId), path);

    /// <summary>The folders whose files are a part of the copy's.</summary>
    public static List<Volume> FoldersIn(StateSnapshot state, Volume outer)
    {
        var inside = Around(state, outer).Where(copy => outer.Contains(copy)).ToList();
        return inside.FindAll(copy => HolderAmong(inside, copy.HostPath!.Source) is null);
    }

    /// <summary>Whether the folder only moves as a part of a copy above it.</summary>
    public static bool IsPart(StateSnapshot state, Volume copy) =>
        copy.IsFolder && Around(state, copy).Any(other => other.Contains(copy) && MustMove(state, other));

    /// <summary>Whether a move treats the copy as data. Otherwise it is like an upload: small, and never written back.
    /// </summary>
    /// <param name="named">the paths that a user has named</param>
    public static bool MovesAsData(StateSnapshot state, Volume copy, ImmutableArray<string> named) =>
        named.Contains(copy.Name)
        || FoldersIn(state, copy).Append(copy).Any(one => one.HostPath is { IsWritable: true });

    /// <summary>The folder of a removed service or an earlier release stays where its user has put it.</summary>
    public static bool MustMove(StateSnapshot state, Volume copy) =>
        !copy.IsFolder || PathCopies.ServicesOf(state, copy).Any();

    /// <summary>Whether another namespace mounts files of the folder, and one of the two writes. A managed copy belongs
    /// to one namespace.</summary>
    public static bool IsSharedAcrossNamespaces(StateSnapshot state, Volume copy) => copy.IsFolder
        && state.AllNamespaces.VolumesOn(copy.NodeId).Any(other => other is { IsFolder: true, IsActive: true }
            && other.Namespace != copy.Namespace && MountSources.Overlap(other.HostPath!.Source, copy.HostPath!.Source)
            && (other.HostPath.IsWritable || MovesAsData(state, copy, named: []))
            && MustMove(state.AllNamespaces, other));

    /// <summary>The copy, for a node that reads or writes its files.</summary>
    public static VolumeReference ReferenceTo(StateSnapshot state, Volume copy)
    {
        if (copy.HostPath is not { Source: var path })
            return VolumeReference.To(copy);
        var around = Around(state, copy).ToList();
        var root = (copy.IsManagedPath ? copy : HolderAmong(around, path))
            ?? around.Where(other => other.Contains(copy) && other.HostPath!.IsWritable).Append(copy)
                .MinBy(other => other.HostPath!.Source.Length)!;
        return VolumeReference.To(root) with
        {
            Name = path,
            Place = new()
            {
                Copy = copy.EngineName, Folder = root.IsFolder ? root.HostPath!.Source : "",
                Subpath = SubpathIn(root, path),
                Suffix = copy is { IsFolder: true, IsIncomplete: true } ? SuffixOf(copy) : "",
                Inner = [.. FoldersIn(state, copy).Select(one => PathNames.RelativePath(path, one.HostPath!.Source)!)],
            },
        };
    }

    public static string SubpathIn(Volume root, string path) =>
        Path.Join(root.IsManagedPath ? PathPlace.Content : "", PathNames.RelativePath(root.HostPath!.Source, path));

    /// <returns>why a new copy cannot take the place of the node's folder; null if it can, or if the node has none
    /// </returns>
    public static string? ReasonNotToReplace(StateSnapshot state, string name, NodeId node)
    {
        if (state.CopiesOn(name, node).FirstOrDefault(copy => copy.IsFolder) is not { HostPath: { } path } folder)
            return null;
        var content = path.Name.Length > 0 && path.Name.Split('/').All(part => part is "." or "..")
            ? "the Compose file"
            : Around(state, folder).FirstOrDefault(copy => folder.Contains(copy))?.HostPath!.Source;
        var advice = folder.IsStale
            ? $". To fill a managed copy there, first run swarmnet volume rm --stale --node {folder.Hostname} "
                + folder.PathArguments()
            : "";
        return content is null
            ? null
            : $"{path.Source} on node {folder.Hostname} cannot be replaced, because it contains {content}{advice}";
    }

    /// <summary>Tells the user what a cutover to the incomplete copy leaves on the nodes.</summary>
    /// <param name="replaced">null if there was no active copy</param>
    public static IEnumerable<string> NotesOn(Volume target, Volume? replaced)
    {
        if (replaced is { IsFolder: true } && !(target.IsFolder && target.NodeId == replaced.NodeId))
            yield return $"{replaced.HostPath!.Source} on node {replaced.Hostname} is kept, but no longer used";
        if (target.IsFolder)
            yield return $"the earlier files of {target.HostPath!.Source} on node {target.Hostname} are kept beside "
                + $"it, with the suffix {SuffixOf(target)}";
    }

    /// <summary>The folders inside a copy that another one replaces are a part of that one from now on.</summary>
    internal static void Follow(StateSnapshot state, VolumeChangeSet changeSet, Volume from, Volume to)
    {
        foreach (var inner in from.NodeId == to.NodeId ? [] : FoldersIn(state, from))
        {
            if (changeSet.ActiveOn(inner.Name, from.NodeId) is not { IsFolder: true } current)
                continue;
            changeSet.Delete(current);
            var copies = changeSet.CopiesOf(inner.Name).Where(copy => copy.NodeId == to.NodeId).ToList();
            var stale = copies.Find(copy => copy.EngineName == copy.Name);
            var moved = copies.Find(copy => copy.IsActive) ?? changeSet.WithNextGeneration(current with
            {
                NodeId = to.NodeId, Hostname = to.Hostname, Lock = null,
                Meta = current.Meta with { Version = stale?.Meta.Version ?? 0 },
            });
            changeSet.PutKeepingGeneration(moved with { Slots = [.. moved.Slots.Union(current.Slots)] });
        }
    }

    private static string SuffixOf(Volume incomplete) => $".swarmnet-{incomplete.Id[..8]}";

    private static Volume? HolderAmong(IEnumerable<Volume> copies, string path) => copies
        .Where(copy => copy.IsManagedPath && MountSources.IsWithin(path, copy.HostPath!.Source))
        .MaxBy(copy => copy.HostPath!.Source.Length);
}
