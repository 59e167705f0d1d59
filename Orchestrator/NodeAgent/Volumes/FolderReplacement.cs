using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Gives a host path new files, and deletes none of the old ones. The new files are written into a private
/// sibling folder, and two renames then put them at the path. All calls block.</summary>
/// <remarks>A task may write to the parent folder, so the sibling is only used through its handle.</remarks>
internal sealed class FolderReplacement(PathFiles files) : IDisposable
{
    private const string Files = "files";

    private VolumeEntry? _sibling;

    private string SiblingName => $"{files.Name}{files.Place.Suffix}.new";

    /// <returns>null unless the reference is that of a new copy which takes the place of a folder</returns>
    public static async Task<FolderReplacement?> OpenAsync(
        IVolumeRuntime runtime, VolumeReference copy, CancellationToken ct) =>
        copy.Place is { Suffix.Length: > 0 } ? new((await PathFiles.OpenAsync(runtime, copy, ct))!) : null;

    /// <returns>the directory to fill like a managed copy. Other processes can open it too, until this is disposed.
    /// </returns>
    public async Task<string> PrepareAsync(CancellationToken ct)
    {
        await RequireReplaceableAsync(PathUsers.Readers, ct);
        if (!Path.Exists(InParent(SiblingName)))
            Directory.CreateDirectory(InParent(SiblingName), DurableFile.OwnerOnlyDirectory);
        var sibling = OpenSibling() ?? throw new IOException($"{SiblingName} was deleted");
        return Directory.CreateDirectory(Path.Join(sibling, Files)).FullName;
    }

    /// <summary>Can be repeated after a crash at any point.</summary>
    public async Task SwitchAsync(CancellationToken ct)
    {
        var (path, aside) = (InParent(files.Name), InParent(files.Name + files.Place.Suffix));
        var content = OpenSibling() is { } sibling ? Path.Join(sibling, Files, PathPlace.Content) : null;
        if (Path.Exists(content))
        {
            await RequireReplaceableAsync(PathUsers.Readers | PathUsers.Tasks, ct);
            ct.ThrowIfCancellationRequested();
            // An earlier attempt of a move may have got this far.
            var free = Enumerable.InfiniteSequence(1, 1).Select(number => number == 1 ? aside : $"{aside}-{number}")
                .First(name => !Path.Exists(name));
            if (Path.Exists(path))
                Rename(path, free);
            Rename(content, path);
        }
        else if (!Path.Exists(aside) || !Path.Exists(path))
            throw new IOException($"the new files of {files.Source} have vanished");
        DurableFile.FlushDirectory(files.Parent.HandlePath);
        Discard();
    }

    /// <summary>Deletes the new files, unless they have taken the path.</summary>
    public void Discard()
    {
        if (OpenSibling() is not { } sibling)
            return;
        // After this rename, a concurrent switch cannot take a half-deleted folder.
        if (Path.Exists(Path.Join(sibling, Files)))
            Rename(Path.Join(sibling, Files), Path.Join(sibling, Path.GetRandomFileName()));
        foreach (var directory in Directory.GetDirectories(sibling))
            DurableFile.DeleteDirectory(directory);
        Directory.Delete(InParent(SiblingName));
    }

    public void Dispose()
    {
        _sibling?.Dispose();
        files.Dispose();
    }

    private Task RequireReplaceableAsync(PathUsers users, CancellationToken ct) => files.Mounts is [var mount, ..]
        ? throw new IOException($"{files.Source} cannot be replaced, because {mount} is a mount point. Unmount it, "
            + "choose another node, or restore into a new volume with --from")
        : files.RequireUnusedAsync(users, ct);

    private string InParent(string name) => Path.Join(files.Parent.HandlePath, name);

    /// <returns>null if it does not exist</returns>
    private string? OpenSibling()
    {
        _sibling ??= files.Parent.Open(SiblingName);
        if (_sibling is null)
            return null;
        if (!_sibling.IsDirectory || _sibling.User != LibC.geteuid() || (_sibling.Mode & UnixFileMode.OtherWrite) != 0)
            throw new IOException($"{SiblingName} beside {files.Source} is not the daemon's own folder: remove it");
        return _sibling.HandlePathForChild;
    }

    private void Rename(string from, string to)
    {
        if (LibC.rename(from, to) < 0)
            throw new IOException($"cannot replace {files.Source}: {Errno.Message}");
    }
}
