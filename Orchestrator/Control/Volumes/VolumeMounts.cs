using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Volumes;

/// <param name="Name">in the form of <see cref="Volume.Name"/></param>
public sealed record VolumeMount(string Name, Mount Mount)
{
    /// <summary>Null unless it is one of the <see cref="KeptVolumes"/>.</summary>
    public ImageVolumeOwner? Owner { get; init; }

    public bool IsPath => PathNames.IsHostPath(EngineNames.DisplayName(Name));

    /// <summary>The mount's source is a host path above or below the one that has this name.</summary>
    public bool IsIndirect { get; init; }

    /// <summary>Whether the volume is on the node's own disk. An existing volume decides this, because Docker ignores a
    /// mount's driver options for it.</summary>
    public bool IsLocalOn(Node? node) =>
        node?.Description.Volumes?.Find(Name)?.IsLocal ?? VolumeDrivers.IsLocal(Mount.Volume?.Driver);
}

/// <summary>Resolves the named volumes of tasks. Pure.</summary>
public static class VolumeMounts
{
    public static ImmutableArray<VolumeMount> Of(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        var stated = spec.Template.HasMounts() ? Of(spec, task.ServiceId, task.Slot) : [];
        return state.Volumes.IsEmpty
            ? stated
            : stated.AddRange(KeptVolumes.Of(state, task).Select(KeptVolumes.MountOf));
    }

    /// <summary>The volumes of a replica's next task, including the kept ones.</summary>
    public static ImmutableArray<VolumeMount> Of(StateSnapshot state, ServiceSpec spec, ServiceId service, int slot) =>
        Of(spec, service, slot).AddRange(KeptVolumes.Of(state, spec, slot).Select(KeptVolumes.MountOf));

    /// <summary>Also the host paths that have records. A move, a backup and a restore treat both alike.</summary>
    public static ImmutableArray<VolumeMount> WithPaths(StateSnapshot state, ServiceTask task) => Of(state, task)
        .AddRange(PathCopies.MountsOf(state, state.SpecOf(task), task.Slot, task.NodeId ?? task.PinnedNode));

    /// <inheritdoc cref="WithPaths(StateSnapshot, ServiceTask)"/>
    public static ImmutableArray<VolumeMount> WithPaths(
        StateSnapshot state, ServiceSpec spec, ServiceId service, int slot) =>
        Of(state, spec, service, slot).AddRange(PathCopies.MountsOf(state, spec, slot, node: null));

    /// <summary>Only the volumes that the spec states.</summary>
    public static ImmutableArray<VolumeMount> Of(ServiceSpec spec, ServiceId service, int slot) =>
    [
        .. from mount in SpecReferences.VolumesOf(spec).Where(IsNamed)
           let name = TryExpand(mount.Source, spec, service, slot) ?? ""
           where name.Length > 0 && !name.Contains('/') && EngineNames.ProblemOf(spec.Namespace, name) is null
               && !PathNames.IsHostPath(name)
           select new VolumeMount(EngineNames.Of(spec.Namespace, name), mount),
    ];

    /// <summary>Whether the mount is a volume with a stable name, which a replacement task gets on any node.</summary>
    public static bool IsNamed(Mount mount) => mount is { Type: MountType.Volume, Source.Length: > 0 }
        && !mount.IsScratch() && !HasPlaceholder(mount, ".Node.") && !IsPerTask(mount);

    public static bool IsPerTask(Mount mount) =>
        HasPlaceholder(mount, ".Task.ID") || HasPlaceholder(mount, ".Task.Name") || HasPlaceholder(mount, ".Task.IP");

    public static bool IsLocal(Mount mount) => IsNamed(mount) && VolumeDrivers.IsLocal(mount.Volume?.Driver);

    /// <summary>A writable mount other than a named local volume or scratch space, such as a bind mount.</summary>
    public static bool MayContainUntrackedData(Mount mount) =>
        mount is { ReadOnly: false, Source.Length: > 0 } && !IsLocal(mount) && !mount.IsScratch();

    public static bool IsPerSlot(Mount mount) =>
        HasPlaceholder(mount, ".Task.Slot") || HasPlaceholder(mount, ".Task.Ordinal");

    /// <summary>Several tasks of the service may mount a volume of the same name at the same time.</summary>
    public static bool IsSharedByReplicas(ServiceSpec spec, Mount mount) =>
        spec.Mode.IsGlobal || (AutoscaleOptions.MaxConcurrency(spec) > 1 && !IsPerSlot(mount));

    /// <summary>The replica's name, as listed in <see cref="Volume.Slots"/>; null for a global service.</summary>
    public static string? SlotOf(StateSnapshot state, ServiceTask task) =>
        task.PinnedNode is null ? state.NameOf(task) : null;

    /// <param name="slot">a replica's name, such as <c>db.1</c></param>
    public static string ServiceNameOf(string slot) => slot[..slot.LastIndexOf('.')];

    public static Service? ServiceOfSlot(this StateSnapshot state, Volume copy, string slot) =>
        state.In(copy.Namespace).ServiceNamed(ServiceNameOf(slot));

    public static bool CanWrite(StateSnapshot state, ServiceTask task, Volume volume) =>
        WithPaths(state, task)
            .Any(use => use is { IsIndirect: false, Mount.ReadOnly: false } && use.Name == volume.Name);

    /// <summary>A rejected task still needs its volumes until it is retried.</summary>
    public static bool NeedsVolumes(ServiceTask task) => task.IsDesiredToRun()
        && (!task.Status.State.IsTerminal() || task.Status.State == TaskState.Rejected);

    /// <summary>The tasks on the volume's node that mount it, in any state.</summary>
    public static IEnumerable<ServiceTask> TasksOn(StateSnapshot state, Volume volume) =>
        state.TasksOn(volume.NodeId).Values
            .Where(task => WithPaths(state, task).Any(mount => mount.Name == volume.Name));

    /// <summary>For each slot of the service, the newest task that has run.</summary>
    public static Dictionary<int, ServiceTask> LastRunOf(StateSnapshot state, ServiceId service) =>
        state.TasksOf(service).Values.Where(HasRun).GroupBy(task => task.Slot).ToDictionary(
            slot => slot.Key,
            slot => slot.MaxBy(task => (task.IsDesiredToRun(), task.Meta.CreatedAt))!);

    public static bool HasRun(ServiceTask task) => task.NodeId is not null && (task.RunningSince is not null
        || task.Status.State is TaskState.Running or TaskState.Complete or TaskState.Failed);

    public static bool HasPlaceholder(Mount mount, string field) =>
        mount.Source.Contains("{{", StringComparison.Ordinal) && mount.Source.Contains(field, StringComparison.Ordinal);

    internal static string? TryExpand(string source, ServiceSpec spec, ServiceId service, int slot) =>
        !source.Contains("{{", StringComparison.Ordinal) ? source : TryExpand(source, new TemplateContext
        {
            ServiceId = service, ServiceName = spec.Name, ServiceLabels = spec.Labels, Slot = slot,
            Namespace = spec.Namespace,
        });

    /// <returns>null if the template is invalid; the agent then rejects the task</returns>
    internal static string? TryExpand(string source, TemplateContext context)
    {
        try
        {
            return TemplateExpander.Expand(source, context);
        }
        catch (TemplateException)
        {
            return null;
        }
    }
}
