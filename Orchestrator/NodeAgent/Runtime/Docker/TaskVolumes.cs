using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Names the volumes that are created for one task, because the engine's prune deletes those that it has named
/// itself. The name is the hash of a label that describes the volume. The agent must then delete them too.</summary>
internal sealed class TaskVolumes(EngineClient client, ClusterId cluster, EngineVolumes volumes)
{
    private const string OfImage = "image", Stated = "stated";

    /// <summary>Beside the data, which was complete at the file's time. It lists the mount points inside.</summary>
    private const string FilledFile = "swarmnet-filled";

    /// <param name="declared">the image's <c>VOLUME</c> paths, without those that shared containers supply</param>
    /// <returns>the names of the volumes that the engine will create with the container</returns>
    public static List<string> AddTo(Engine.HostConfig host, RuntimeTask task, IEnumerable<string> declared)
    {
        var (mounts, names) = (host.Mounts ??= [], new List<string>());
        foreach (var mount in mounts)
            if (ImageVolumes.MountAt(task.Container, MountSources.Normalize(mount.Target ?? "")) is { } stated
                && ImageVolumes.IsUnnamed(stated))
                TryName(mount, Stated);
        string[] covered =
        [
            .. mounts.Select(mount => mount.Target ?? ""), .. host.Tmpfs?.Keys ?? [],
            .. (host.Binds ?? []).Select(bind => bind.Split(':')[1]), .. task.Scratch.Select(one => one.Target),
        ];
        foreach (var path in declared.Where(one => one is ['/', _, ..]).Except(covered.Select(MountSources.Normalize)))
            if (new Engine.Mount { Type = "volume", Target = path } is var mount && TryName(mount, OfImage))
                mounts.Add(mount);
        return names;

        bool TryName(Engine.Mount mount, string kind)
        {
            if (task.VolumeOwnerAt?.Invoke(MountSources.Normalize(mount.Target!)) is not { } owner)
                return false;
            var label = string.Join('\t', kind, task.ClusterId, task.TaskId, task.Namespace, owner.ToText());
            mount.VolumeOptions ??= new();
            mount.VolumeOptions.Labels = new Dictionary<string, string>(mount.VolumeOptions.Labels ?? StringMap.Empty)
            {
                [LabelNames.TaskVolume] = label,
            };
            names.Add(mount.Source = NameOf(label));
            return true;
        }
    }

    public static bool IsOwn(Engine.Mount mount) => FieldsOf(mount.Source, mount.VolumeOptions?.Labels) is not null;

    public static bool IsOwn(Engine.ContainerInspectResponse container, Engine.MountPoint point) =>
        container.HostConfig?.Mounts?.Any(mount => mount.Source == point.Name && IsOwn(mount)) == true;

    public static bool IsOfImage(Engine.Mount mount) =>
        FieldsOf(mount.Source, mount.VolumeOptions?.Labels) is [OfImage, ..];

    /// <summary>Lets a write be told from the image's files after the container is gone. Call it before the start.
    /// </summary>
    public static void MarkFilled(LocatedImageVolume volume)
    {
        if (Directory.Exists(volume.Directory) && FilledFileOf(volume.Directory) is var path && !File.Exists(path))
            FileErrors.Try(() => File.WriteAllLines(path, volume.MountPoints));
    }

    /// <summary>After a failed creation. The engine refuses if the container exists after all.</summary>
    public async Task RemoveUnusedAsync(IEnumerable<string> names, CancellationToken ct)
    {
        foreach (var name in names)
            if (await client.FindVolumeAsync(name, ct) is { } found && !volumes.IsRetained(name, found.Mountpoint))
                await volumes.RemoveIfUnusedAsync(name, ct);
    }

    /// <summary>Deletes the volumes whose containers were removed externally. A written one gets an identity instead,
    /// so that the managers learn of it.</summary>
    /// <param name="isAssigned">the managers may still keep a volume of such a task</param>
    /// <returns>whether a volume has got an identity</returns>
    public async Task<bool> SweepAsync(Func<TaskId, bool> isAssigned, CancellationToken ct)
    {
        var query = new Engine.VolumesListParameters
        {
            Filters = Filters.Of(("label", [LabelNames.TaskVolume]), ("dangling", ["true"])),
        };
        var listed = await client.RequestAsync((docker, token) => docker.Volumes.ListAsync(query, token), ct);
        var hasKept = false;
        foreach (var volume in listed.Volumes ?? [])
        {
            if (FieldsOf(volume.Name, volume.Labels) is not [var kind, var clusterId, var task, var ns, var text]
                || clusterId != cluster.Value || isAssigned(new(task))
                || volumes.IsRetained(volume.Name, volume.Mountpoint))
                continue;
            if (kind == Stated || !IsWritten(volume.Mountpoint))
                await volumes.RemoveIfUnusedAsync(volume.Name, ct);
            else if (ImageVolumeOwner.FromText(text) is { } owner && Directory.Exists(volume.Mountpoint))
                hasKept |= VolumeIdentityFile.Update(
                    volume.Mountpoint, VolumeIdentity.Unrecorded(ns, owner, volume.Name));
        }
        return hasKept;
    }

    /// <summary>Without the mark, any content may be data.</summary>
    private static bool IsWritten(string directory) => FileErrors.OrElse(
        () => new FileInfo(FilledFileOf(directory)) is { Exists: true, LastWriteTimeUtc: var time } mark
            ? new VolumeWriteCheck(directory, time, time, File.ReadAllLines(mark.FullName)).IsWritten()
            : Directory.EnumerateFileSystemEntries(directory).Any(),
        true);

    private static string FilledFileOf(string directory) => Path.Join(Path.GetDirectoryName(directory), FilledFile);

    private static string[]? FieldsOf(string? name, IDictionary<string, string>? labels) =>
        ContainerLabels.Find(labels, LabelNames.TaskVolume) is { } label && NameOf(label) == name
            ? label.Split('\t', count: 5)
            : null;

    private static string NameOf(string label) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(label)));
}
