using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>This node's copy of a host path, which is a file or a folder. It is reached through a handle of its parent,
/// so a link that a task plants meanwhile leads nowhere. All calls block.</summary>
internal sealed class PathFiles : IDisposable
{
    private const int MaxNamedMounts = 10;

    private readonly IVolumeRuntime _runtime;
    private readonly VolumeReference _copy;

    private PathFiles(IVolumeRuntime runtime, VolumeReference copy, string root)
    {
        (_runtime, _copy, Root) = (runtime, copy, RealPathOf(root));
        FullPath = Path.Join(Root, Place.Subpath);
        if (Name.Length == 0)
            throw new IOException("the root directory cannot be copied");
        using var top = VolumeEntry.OpenRoot(Place.Subpath.Length > 0 ? Root : Path.GetDirectoryName(Root)!);
        Parent = Descend(top, Place.Subpath.Split('/')[..^1]) ?? throw Missing();
    }

    /// <summary>The part of <see cref="FullPath"/> that no task can change.</summary>
    public string Root { get; }

    /// <summary>Without the links in <see cref="Root"/>.</summary>
    public string FullPath { get; }

    public string Name => Path.GetFileName(FullPath);

    public VolumeEntry Parent { get; }

    public PathPlace Place => _copy.Place!;

    /// <summary>The path as its user knows it.</summary>
    public string Source => _copy.Name;

    /// <summary>The targets of the mounts at and below the path.</summary>
    public List<string> Mounts => field ??=
    [
        .. MountInfo.Parse(ProcFiles.TryRead("/proc/self/mountinfo")).Select(fields => fields.ElementAtOrDefault(4))
            .OfType<string>().Where(target => MountSources.IsWithin(target, FullPath)).Distinct(),
    ];

    /// <summary>The folders whose content a copy leaves out, relative to the path.</summary>
    public List<string> LeftOut =>
        [.. Mounts.Where(target => target != FullPath).Select(target => target[(FullPath.Length + 1)..])];

    /// <summary>Empty if nothing is left out.</summary>
    public string Note => LeftOut.Count == 0 ? "" : $"the copy of {Source} leaves out what is mounted at "
        + ShortList.Of(LeftOut.ConvertAll(path => Path.Join(Source, path)), MaxNamedMounts);

    /// <returns>null if the reference is not that of a host path</returns>
    /// <exception cref="FileNotFoundException">the folder above the path is missing</exception>
    public static async Task<PathFiles?> OpenAsync(IVolumeRuntime runtime, VolumeReference copy, CancellationToken ct)
    {
        if (copy.Place is not { Folder: var folder })
            return null;
        var root = folder.Length > 0
            ? folder
            : await runtime.LocateVolumeAsync(copy, ct)
                ?? throw new FileNotFoundException($"the volume with the files of {copy.Name} was deleted");
        return await Task.Run(() => new PathFiles(runtime, copy, root), ct).WaitAsync(ct); // a share may hang
    }

    /// <summary>Throws unless the path can be copied with the files of all records inside it.</summary>
    public void RequireReadable()
    {
        using var entry = Descend(Parent, [Name]) ?? throw Missing();
        foreach (var inner in Place.Inner)
        {
            if (LeftOut.Find(mount => MountSources.IsWithin(inner, mount)) is { } point)
                throw new IOException($"a copy of {Source} would lack {Path.Join(Source, inner)}, because "
                    + $"{Path.Join(Source, point)} is a mount point: mount that file system outside the folder");
            Descend(entry, inner.Split('/'))?.Dispose();
        }
    }

    /// <summary>Throws if a running container mounts the path or something inside it.</summary>
    /// <param name="users">the containers that count</param>
    public async Task RequireUnusedAsync(PathUsers users, CancellationToken ct)
    {
        // The engine cannot tell which part of a volume a container mounts.
        var user = Place.Folder.Length > 0 ? await _runtime.FindPathUserAsync([Source, FullPath], users, ct)
            : Place.Subpath == PathPlace.Content && users.HasFlag(PathUsers.Tasks)
                ? await _runtime.FindVolumeUserAsync(_copy, ct)
                : null;
        if (user is not null)
            throw RuntimeException.Rejected($"container {user} uses {Source}: stop that container first");
    }

    public void Dispose() => Parent.Dispose();

    /// <summary>The last component may be missing.</summary>
    private static string RealPathOf(string path)
    {
        if (!File.Exists(path) && !Directory.Exists(path))
            return Directory.Exists(Path.GetDirectoryName(path))
                ? Path.Join(RealPathOf(Path.GetDirectoryName(path)!), Path.GetFileName(path))
                : throw new FileNotFoundException($"{Path.GetDirectoryName(path)} does not exist: mount or create it");
        using var entry = VolumeEntry.OpenRoot(path);
        return new FileInfo(entry.HandlePath).LinkTarget!;
    }

    private FileNotFoundException Missing() => new($"{Source} does not exist");

    /// <returns>null if a component is missing</returns>
    private VolumeEntry? Descend(VolumeEntry directory, string[] names)
    {
        var current = VolumeEntry.OpenRoot(directory.HandlePath);
        foreach (var name in names)
        {
            using var parent = current;
            if (parent.Open(name) is not { } child)
                return null;
            current = child;
            if (current.IsDirectory || current.IsFile)
                continue;
            current.Dispose();
            throw new IOException($"{Source} cannot be copied, because {name} is a special file, or a symbolic link "
                + "that a task could change: mount the link's target instead");
        }
        return current;
    }
}
