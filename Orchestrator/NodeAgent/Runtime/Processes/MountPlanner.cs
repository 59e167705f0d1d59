using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Resolves the mounts of a task that runs as a host process, without Docker, to host directories.</summary>
/// <param name="inspector">reads the directory of each task on this node, which holds its mounts and its state</param>
internal sealed class MountPlanner(ProcessVolumes volumes, ProcessInspector inspector)
{
    /// <summary>Forbidden as mount targets, because root runs programs from them before it switches the user.</summary>
    private static readonly ImmutableArray<string> SystemDirectories =
    [
        "/", "/bin", "/dev", "/etc", "/lib", "/lib64", "/sbin", "/usr", "/usr/bin", "/usr/lib", "/usr/lib64",
        "/usr/sbin",
    ];

    /// <summary>Resolves the task's mounts. Creates nothing, so that a rejected task leaves no volume.</summary>
    /// <exception cref="RuntimeException">Rejected: unsupported; Pending: a volume or its owner is missing</exception>
    internal ImmutableArray<MountPlan> Plan(RuntimeTask task)
    {
        var mounts = task.Container.Mounts.Concat((task.Uploaded?.Files ?? []).Select(UploadAsMount));
        ImmutableArray<MountPlan> own = [.. mounts.Select((mount, i) => PlanMount(task, mount, i))];
        if (!own.IsEmpty)
            Unsupported.RequireRoot("mounts");
        volumes.Require(task); // throws if a volume that should have the task's data is missing
        // As with docker run --volumes-from, the task also gets the mounts of other tasks. Its own mounts win.
        var shared = task.Shared.Where(source => source.Dependency.Volumes).SelectMany(MountsOf);
        return [.. own.Concat(shared).DistinctBy(mount => mount.Target)];
    }

    /// <summary>Creates the task's missing volumes. The task's directory must exist.</summary>
    /// <param name="account">null for root</param>
    /// <param name="isInUse">whether a running task mounts the volume of this name</param>
    internal void Create(
        RuntimeTask task, ImmutableArray<MountPlan> mounts, HostAccount? account, Func<string, bool> isInUse)
    {
        foreach (var (mount, plan) in task.Container.Mounts.Join(
            mounts, mount => Normalized(mount.Target), plan => plan.Target, (mount, plan) => (mount, plan)))
        {
            if (mount.Type != MountType.Volume)
                continue;
            var isNew = !Directory.Exists(plan.Source);
            if (plan.Volume.Length == 0)
                ProcessVolumes.CreateData(plan.Source);
            else
                volumes.Create(plan.Volume, plan.VolumeId);
            if (isNew && ContainerOptions.IsWorldWritable(mount))
                VolumeOwnership.MakeWorldWritable(plan.Source);
            if (plan.ReadOnly)
                continue;
            var group = task.Privileges.FsGroup;
            if (account is not null && CanChangeOwner(plan, isInUse))
                TaskFolder.SetOwnerAndMode(
                    plan.Source, account.User, (uint?)group ?? account.Group, File.GetUnixFileMode(plan.Source));
            if (group is not null)
                VolumeOwnership.ApplyGroup(plan.Source, mount.Source, group.Value, CancellationToken.None);
        }
    }

    /// <summary>The slow part of <see cref="Create"/>, which can run while other tasks are prepared.</summary>
    internal async Task ApplyGroupToExistingAsync(RuntimeTask task, CancellationToken ct)
    {
        if (task.Privileges.FsGroup is not { } group)
            return;
        foreach (var plan in Plan(task).Where(plan => !plan.ReadOnly && volumes.Find(plan.Volume) is not null))
            await VolumeOwnership.ApplyGroupAsync(plan.Source, EngineNames.DisplayName(plan.Volume), group, ct);
    }

    /// <summary>The owner may change only if no user has data in the volume or is about to write some.</summary>
    private bool CanChangeOwner(MountPlan plan, Func<string, bool> isInUse)
    {
        if (Directory.EnumerateFileSystemEntries(plan.Source).Any())
            return false;
        if (FileCalls.Stat(plan.Source, followsLink: false)?.User == 0)
            return true; // a task that runs as root can still write to it afterwards
        return !isInUse(plan.Volume) && !IsReserved(plan);
    }

    /// <summary>Whether a created container will write to the volume, as in a pod that has not started yet.</summary>
    private bool IsReserved(MountPlan plan) => inspector.All().Any(other =>
        other.Sandbox.Mounts.Any(mount => mount.Source == plan.Source && !mount.ReadOnly)
        && inspector.Observe(other).State == ContainerState.Created);

    private MountPlan PlanMount(RuntimeTask task, Mount mount, int index)
    {
        if (ProblemOf(mount) is { } problem)
            throw new RuntimeException(RuntimeFailure.Rejected, $"mount at {mount.Target}: {problem}")
            {
                Details = new() { HostPath = LacksSource(mount) ? MountSources.Normalize(mount.Source) : "" },
            };
        var plan = new MountPlan(mount.Source, Normalized(mount.Target))
        {
            ReadOnly = mount.ReadOnly, Subpath = mount.Volume?.Subpath ?? "",
        };
        if (mount.Type == MountType.Bind)
            return plan;
        if (mount.Source.Length == 0) // an anonymous volume, which is kept in the task's directory
            return plan with { Source = $"{inspector.DirectoryOf(task.TaskId.Value).Path}/volume.{index}" };
        return plan with
        {
            Source = volumes.DataOf(mount.Source),
            Volume = mount.Source,
            VolumeId = volumes.Find(mount.Source)?.Id
                ?? mount.Volume?.Labels.GetValueOrDefault(LabelNames.VolumeId) ?? "",
        };
    }

    private static Mount UploadAsMount(MountedFile upload) => new()
    {
        Type = MountType.Bind, Source = Path.GetDirectoryName(upload.Path)!, Target = upload.Target, ReadOnly = true,
        Volume = new VolumeOptions { Subpath = Path.GetFileName(upload.Path) },
    };

    private static string? ProblemOf(Mount mount) => mount switch
    {
        { Type: MountType.Tmpfs } => NeedsDocker("tmpfs mounts"),
        { Type: MountType.Volume, Volume.Driver: { } driver } when !IsPlainLocal(driver) =>
            NeedsDocker("volume drivers or driver options"),
        { Bind: { } bind } when HasUnsupportedOptions(bind) => NeedsDocker("bind options"),
        _ when LacksSource(mount) => $"there is no directory {mount.Source} on this host",
        _ when !mount.Target.StartsWith('/') || $"{mount.Target}{mount.Volume?.Subpath}".Contains('\0') =>
            "the target must be an absolute path",
        _ when IsSystemPath(Normalized(mount.Target)) =>
            "a process task needs the host's files there: choose another target",
        { Volume.Subpath: var subpath } when subpath.StartsWith('/') || subpath.Split('/').Contains("..") =>
            $"the subpath {subpath} must be relative, without \"..\"",
        _ => null,
    };

    private static bool IsPlainLocal(DriverConfig driver) => driver.Name is "" or "local" && driver.Options.IsEmpty;

    private static bool HasUnsupportedOptions(BindOptions bind) =>
        bind.Propagation is not ("" or "rprivate" or "rslave")
        || bind.NonRecursive || bind.ReadOnlyForceRecursive;

    private static bool IsSystemPath(string path) =>
        SystemDirectories.Contains(path) || MountSources.IsWithin(path, "/proc") || MountSources.IsWithin(path, "/sys");

    private static bool LacksSource(Mount mount) =>
        mount.Type == MountType.Bind && !(mount.Source.StartsWith('/') && Directory.Exists(mount.Source));

    private IEnumerable<MountPlan> MountsOf(SharedSource source) =>
        inspector.FindPlan(source.TaskId.Value)?.Sandbox.Mounts
            .Select(mount => mount with { ReadOnly = mount.ReadOnly || source.Dependency.ReadOnly })
        ?? throw RuntimeException.WaitingFor(source.Dependency);

    private static string NeedsDocker(string feature) =>
        $"the process runtime does not support {feature}; start Docker on this node for containers";

    private static string Normalized(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
}
