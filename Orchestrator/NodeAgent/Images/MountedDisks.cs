using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Images;

/// <param name="Path">the path through which the daemon reaches the disk</param>
/// <param name="Name">the name in messages</param>
internal readonly record struct MountedDisk(string Path, string Name)
{
    /// <summary>As in mountinfo, <c>MAJOR:MINOR</c>.</summary>
    public string? Device { get; init; }

    public ServiceId Service { get; init; }
}

/// <summary>The local file systems that running tasks write to through volumes and bind mounts.</summary>
internal static class MountedDisks
{
    /// <summary>Measuring a network file system blocks while its server is unreachable.</summary>
    private static readonly string[] LocalTypes = ["ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs"];

    public static IEnumerable<MountedDisk> Of(IEnumerable<TaskRecord> tasks) =>
        Of(tasks, pid => ProcFiles.TryRead($"/proc/{pid}/mountinfo"));

    public static IEnumerable<MountedDisk> Of(IEnumerable<TaskRecord> tasks, Func<int, string> readMounts)
    {
        var devices = new HashSet<string>(StringComparer.Ordinal);
        foreach (var task in tasks.OrderBy(task => task.Assignment.TaskName, StringComparer.Ordinal))
        {
            var targets = task.Assignment.Template.Container.Mounts
                .Where(mount => mount is { ReadOnly: false, Type: MountType.Volume or MountType.Bind })
                .Select(mount => mount.Target.TrimEnd('/')).ToList();
            if (targets.Count == 0 || task.Status is not { State: TaskState.Running, Container.Pid: > 0 and var pid })
                continue;
            foreach (var fields in MountInfo.Parse(readMounts(pid)))
                if (fields is [_, _, var device, _, var target, .., "-", var type, _, _]
                    && targets.Contains(target) && LocalTypes.Contains(type) && devices.Add(device))
                    yield return new($"/proc/{pid}/root{target}", $"{target} in {task.Assignment.TaskName}")
                    {
                        Device = device, Service = task.Assignment.ServiceId,
                    };
        }
    }

    /// <summary>Keeps the disks of the previous measurement whose services still have tasks here, because a full disk
    /// often ends its task. Without a running task, such a disk is reached through the host's mount of it.</summary>
    /// <param name="hostMounts">reads the daemon's own mountinfo</param>
    public static List<MountedDisk> WithEarlier(
        List<MountedDisk> current, List<MountedDisk> earlier, IEnumerable<TaskRecord> tasks, Func<string> hostMounts)
    {
        const int DeviceField = 2, TargetField = 4;
        var services = tasks.Select(task => task.Assignment.ServiceId).ToHashSet();
        var idle = from disk in earlier.ExceptBy(current.Select(one => one.Device), one => one.Device)
                   where services.Contains(disk.Service)
                   let mount = MountInfo.Parse(hostMounts())
                       .FirstOrDefault(fields => fields.Length > TargetField && fields[DeviceField] == disk.Device)
                   where mount is not null
                   select disk with { Path = mount[TargetField] };
        return [.. current, .. idle];
    }
}
