using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Makes a volume writable for containers that do not run as root, like Kubernetes' fsGroup.</summary>
internal static class VolumeOwnership
{
    /// <summary>Each directory level keeps two file descriptors open.</summary>
    private const int MaxDepth = 256;

    /// <summary>The root's extended attribute with the last applied group. Containers cannot access it.</summary>
    private static readonly byte[] GroupAttribute = LibC.CString("trusted.swarmnet.fs-group");

    private const UnixFileMode FileAccess = UnixFileMode.GroupRead | UnixFileMode.GroupWrite;
    private const UnixFileMode DirectoryAccess = FileAccess | UnixFileMode.GroupExecute | UnixFileMode.SetGroup;
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
    private const UnixFileMode Everyone = (UnixFileMode)0b111_111_111;

    /// <summary>Applies the fsGroup once. The root is changed last, so an interrupted run is repeated.</summary>
    /// <exception cref="RuntimeException">Rejected: a file cannot be changed</exception>
    public static Task ApplyGroupAsync(string directory, string name, int group, CancellationToken ct) =>
        Task.Factory.StartNew(
            () => ApplyGroup(directory, name, group, ct), ct, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc cref="ApplyGroupAsync"/>
    public static void ApplyGroup(string directory, string name, int group, CancellationToken ct)
    {
        try
        {
            using var root = VolumeEntry.OpenRoot(directory);
            if (HasGroupApplied(root, (uint)group))
                return;
            ChangeGroup(root, (uint)group, depth: 0, ct);
            // Not every file system has extended attributes.
            _ = LibC.setxattr(root.HandlePath, GroupAttribute, BitConverter.GetBytes(group), sizeof(int), 0);
        }
        catch (IOException e)
        {
            throw RuntimeException.Rejected(
                $"cannot give volume {name} to group {group} ({ContainerOptions.FsGroup.Label}): {e.Message}", e);
        }
    }

    /// <exception cref="IOException">the directory cannot be read</exception>
    public static bool IsNew(string directory)
    {
        using var root = VolumeEntry.OpenRoot(directory);
        return root.IsEmpty; // whatever its mode: the engine resets that of an empty volume for each container
    }

    /// <exception cref="IOException">the directory cannot be read</exception>
    public static bool IsEmptyWithGroup(string directory, int group)
    {
        using var root = VolumeEntry.OpenRoot(directory);
        return root.Group == (uint)group && root.Mode.HasFlag(DirectoryAccess) && root.IsEmpty;
    }

    /// <summary>Applies <see cref="ContainerOptions.WorldWritableLabel"/>, if <see cref="IsNew"/> was true.</summary>
    public static void MakeWorldWritable(string directory) => File.SetUnixFileMode(directory, Everyone);

    /// <summary>Also true if a database has since restricted the root to 0700 or 0750, as it needs to start.</summary>
    private static bool HasGroupApplied(VolumeEntry root, uint group)
    {
        if (root.Group == group && root.Mode.HasFlag(DirectoryAccess))
            return true;
        var isRestricted = (root.Mode & (UnixFileMode.GroupWrite | Others)) == 0;
        return isRestricted && !root.IsEmpty && (root.Group == group || RecordedGroupOf(root) == group);
    }

    private static uint? RecordedGroupOf(VolumeEntry root)
    {
        var value = new byte[sizeof(int)];
        return LibC.getxattr(root.HandlePath, GroupAttribute, value, sizeof(int)) == sizeof(int)
            ? BitConverter.ToUInt32(value)
            : null;
    }

    private static void ChangeGroup(VolumeEntry entry, uint group, int depth, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        if (depth > MaxDepth)
            throw new IOException($"it has more than {MaxDepth} levels of directories");
        if (entry.IsDirectory)
            foreach (var child in entry.Children())
                if (child.IsFile || (child.IsDirectory && child.Device == entry.Device))
                    ChangeGroup(child, group, depth + 1, ct);
        // As with chgrp, a program loses its setuid and setgid bits.
        var mode = entry.IsDirectory
            ? entry.Mode | DirectoryAccess
            : (entry.Mode & ~(UnixFileMode.SetUser | UnixFileMode.SetGroup)) | FileAccess;
        if (entry.Group != group || entry.Mode != mode)
            entry.SetOwnerAndMode(uint.MaxValue, group, mode);
    }
}
