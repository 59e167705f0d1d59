using System.Text;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The named volumes of a host without Docker. Each is a directory with <c>id</c> and <c>_data/</c>.</summary>
internal sealed class ProcessVolumes(string root, TimeProvider time)
{
    private const int MaxNameLength = 255;
    private const int MaxIdLength = 16;
    private const string Data = "_data";
    private const string IdFile = "id";
    private const string RemovedPrefix = ".removed-";

    private const UnixFileMode DataMode = (UnixFileMode)0b111_101_101; // rwxr-xr-x

    private readonly Lock _lock = new();
    private readonly Signal _changed = new(time);

    /// <exception cref="RuntimeException">Rejected: the name is invalid</exception>
    internal string DataOf(string name) => IsValidName(name)
        ? Path.Combine(root, name, Data)
        : throw RuntimeException.Rejected(
            $"invalid volume name {name}: use at most {MaxNameLength} letters, digits, \"_\", \".\" and \"-\", and "
            + "start with a letter or digit");

    internal EngineVolume? Find(string name)
    {
        if (!IsValidName(name) || !Directory.Exists(DataOf(name)))
            return null;
        var id = ReadId(name);
        return new EngineVolume
        {
            Name = name, Id = id.Length <= MaxIdLength ? id : "", IsLocal = true,
            Identity = VolumeIdentityFile.Read(DataOf(name)),
        };
    }

    internal ImmutableArray<EngineVolume> List() => !Directory.Exists(root) ? [] : VolumeIdentityFile.ToInventory(
        Directory.EnumerateDirectories(root).Select(path => Path.GetFileName(path)).Where(VolumeInventory.CanList)
            .Select(Find).OfType<EngineVolume>());

    /// <exception cref="RuntimeException">Pending: a volume with the task's data is missing</exception>
    internal void Require(RuntimeTask task)
    {
        foreach (var volume in task.RequiredVolumes)
        {
            var found = Find(volume.EngineName);
            if (volume.Matches(found))
                continue;
            _changed.Set();
            throw EngineVolumes.Missing(volume, task.NodeId, found);
        }
    }

    /// <exception cref="RuntimeException">Rejected: a volume was deleted or replaced since preparation</exception>
    internal void Verify(ImmutableArray<MountPlan> mounts)
    {
        foreach (var mount in mounts)
            if (mount.Volume.Length > 0 && Find(mount.Volume)?.Id != mount.VolumeId)
                Unsupported.Reject($"volume {EngineNames.DisplayName(mount.Volume)} was deleted on this node "
                    + "after the task was prepared");
    }

    /// <returns>the volume of this name, which keeps its id if it existed</returns>
    internal EngineVolume Create(string name, string id)
    {
        var path = Path.GetDirectoryName(DataOf(name))!;
        lock (_lock)
        {
            if (Find(name) is { } found)
                return found;
            Directory.CreateDirectory(root, DurableFile.OwnerOnlyDirectory);
            DurableFile.FlushDirectory(Path.GetDirectoryName(root)!);
            // A volume exists once its data directory does. Create that last, so that a crash leaves no partial volume.
            Directory.CreateDirectory(path, DurableFile.OwnerOnlyDirectory);
            DurableFile.Replace(Path.Combine(path, IdFile), Encoding.UTF8.GetBytes(id));
            CreateData(DataOf(name));
            DurableFile.FlushDirectory(path);
            DurableFile.FlushDirectory(root);
        }
        _changed.Set();
        return new EngineVolume { Name = name, Id = id, IsLocal = true };
    }

    internal static void CreateData(string path)
    {
        Directory.CreateDirectory(path);
        File.SetUnixFileMode(path, DataMode); // regardless of the daemon's umask
    }

    /// <summary>Removes the volume atomically by renaming it. <see cref="DeleteDetached"/> frees its space.</summary>
    internal void Detach(string name)
    {
        lock (_lock)
        {
            Directory.Move(Path.Combine(root, name), Path.Combine(root, RemovedPrefix + Path.GetRandomFileName()));
            DurableFile.FlushDirectory(root);
        }
        _changed.Set();
    }

    internal void DeleteDetached()
    {
        if (Directory.Exists(root))
            foreach (var path in Directory.GetDirectories(root, $"{RemovedPrefix}*"))
                Directory.Delete(path, recursive: true);
    }

    internal async Task WatchAsync(Action changed, CancellationToken ct)
    {
        while (true)
        {
            await _changed.WaitAsync(ct);
            changed();
        }
    }

    /// <summary>A volume that was created by hand has no id.</summary>
    private string ReadId(string name)
    {
        try
        {
            return File.ReadAllText(Path.Combine(root, name, IdFile)).Trim();
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return "";
        }
    }

    private static bool IsValidName(string name) => name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0]) && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-');
}
