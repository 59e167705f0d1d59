namespace Orchestrator.Control.Backups.RestoreTests;

/// <summary>Derives the empty server of a restore test from a database's task. Pure.</summary>
/// <remarks>Settings are copied from a list, so that a new kind of access is left out by default. The node decides
/// about the remaining writable bind mounts, because only it knows which of them are files.</remarks>
public static class IsolatedTemplates
{
    private const string SharedMemory = "/dev/shm";

    private static readonly HashSet<string> KeptOptions =
    [
        .. ContainerOptions.All.Select(option => option.Label), IsolationOptions.Runtime.Label,
        ResourceOptions.MemoryAndSwap.Label,
    ];

    /// <param name="source">the running task's, whose volumes are resolved</param>
    /// <param name="dataPaths">where that task mounts the volume whose dump is tested</param>
    public static Assignment Of(Assignment source, IEnumerable<string> dataPaths, TaskId id, Node node)
    {
        var template = Of(source.Template, source.Data, dataPaths);
        var hostname = source.StableHostname.Length > 0 ? source.StableHostname : template.Container.Hostname;
        return new Assignment
        {
            TaskId = id, NodeId = node.Id, NodeAddress = node.Status.Address, Desired = TaskState.Running,
            ServiceId = source.ServiceId, ServiceName = source.ServiceName, Slot = source.Slot, // for templates
            Namespace = source.Namespace, Restrictions = source.Restrictions,
            ServiceLabels = source.ServiceLabels.RemoveRange(source.ServiceLabels.Keys.Where(
                key => key.StartsWith(LabelNames.Prefix, StringComparison.Ordinal) && !KeptOptions.Contains(key))),
            Template = template with { Container = template.Container with { Hostname = hostname } },
            NodeNetwork = NodeNetworks.None, Claims = [], SentData = source.Data,
            Pull = source.Pull == PullPolicy.Never ? PullPolicy.Never : PullPolicy.Missing, // the tag must not move
        };
    }

    internal static TaskTemplate Of(TaskTemplate source, DataValues data, params IEnumerable<string> dataPaths)
    {
        var container = source.Container;
        // Without its volume, an upload is mounted read-only. The data directory must be empty and writable instead.
        var secrets = container.Secrets.RemoveAll(file => file.IsUpload() && dataPaths.Contains(file.UploadTarget()));
        var uploadPaths = secrets.Where(Uploads.IsUpload).Select(Uploads.UploadTarget).ToHashSet();
        var mounts = container.Mounts.Where(mount => !uploadPaths.Contains(mount.Target));
        return new TaskTemplate
        {
            Resources = new() { Limits = source.Resources?.Limits },
            LogDriver = new() { Name = "json-file" }, // another driver may send the log to a server
            Container = container with
            {
                Labels = StringMap.Empty, Health = new() { Test = ["NONE"] }, Dns = null, Secrets = secrets,
                Mounts = [.. mounts.Select(mount => Isolated(mount, data))],
            },
        };
    }

    /// <summary>Whether an init container may give the server files that the test lacks, such as extensions.</summary>
    public static bool LacksPreparedFiles(TaskTemplate source) => source.PodContainers()
        .Where(other => other.Kind == PodContainerKind.Init).SelectMany(init => init.Container.Mounts)
        .Any(mount => mount.IsScratch() && source.Container.Mounts.Any(own => own.Source == mount.Source));

    /// <summary>Whether the server mounts files that only the source's node is known to have.</summary>
    internal static bool ReadsHostFiles(TaskTemplate isolated) =>
        isolated.Container.Mounts.Any(mount => mount.Source.Length > 0);

    private static Mount Isolated(Mount mount, DataValues data) => mount switch
    {
        { Type: MountType.Tmpfs } => mount,
        { Type: MountType.Bind } => mount with { ReadOnly = mount.ReadOnly || data.IsConfiguration(mount) },
        { Source: var source } when PathNames.IsHostPath(source) && data.Mounts.Any(values =>
            values.Target == MountSources.Normalize(mount.Target)
            && values.Content is MountContent.Configuration or MountContent.SingleFile) =>
            mount with { ReadOnly = true },
        { ReadOnly: true, Source.Length: > 0 } when VolumeDrivers.IsLocal(mount.Volume?.Driver) && !mount.IsScratch()
            && !Volumes.VolumeMounts.IsPerTask(mount) => mount,
        { Target: SharedMemory } => new() { Type = MountType.Tmpfs, Target = mount.Target },
        _ => new()
        {
            Type = MountType.Volume, Target = mount.Target,
            Volume = ContainerOptions.IsWorldWritable(mount) || mount.IsScratch()
                ? new() { Labels = StringMap.Empty.Add(ContainerOptions.WorldWritableLabel, "true") }
                : null,
        },
    };
}
