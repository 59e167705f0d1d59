using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>The temporary service that loads a database dump into a volume that no service mounts. Pure.</summary>
/// <remarks>The service is a clone of the backed-up service, but has no network and cannot write to the original's
/// data. Its ID is that of the restore's <see cref="BackupRun"/>.</remarks>
internal static class TemporaryServices
{
    /// <returns>the newest task that mounts the volume read-write; null if there is none</returns>
    public static ServiceTask? SourceTaskOf(StateSnapshot state, string ns, string volume) =>
        BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] ? LoadReadiness.WriterOf(state, copy) : null;

    /// <returns>the changes that store the service and its first revision; none if no task can be cloned</returns>
    public static ImmutableArray<Change> Create(StateSnapshot state, BackupRun run, DateTimeOffset now)
    {
        if (SourceTaskOf(state, run.Namespace, run.Source) is not { } sourceTask)
            return [];
        var (original, backedUpVolume) = (state.SpecOf(sourceTask), EngineNames.Of(run.Namespace, run.Source));
        var uses = VolumeMounts.Of(state, sourceTask).Where(item => item.Name == backedUpVolume).ToList();
        var sourceMounts = uses.Select(item => item.Mount.Source).ToHashSet();
        var template = uses.Where(use => use.Owner is not null)
            .Aggregate(original.Template, (current, use) => KeptVolumes.AddMount(current, use.Owner!, use.Mount));
        var spec = new ServiceSpec
        {
            Name = $"restore-{run.Id}", Namespace = run.Namespace, Restrictions = original.Restrictions,
            HasSafeDefaults = original.HasSafeDefaults, // restricts a read-only Docker socket
            Labels = original.Labels.RemoveRange(original.Labels.Keys.Where(key => !IsInherited(key)))
                .Add(LabelNames.Semantics, DataDefaults.Swarm), // it must leave no volume behind
            Template = template.MapContainers(item => item with { Mounts = [.. item.Mounts.Select(Isolated)] })
                with { Networks = [new() { Network = NodeNetworks.None }], Placement = null, Restart = null },
        };
        return Revisions.First(state.In(run.Namespace), new Service
        {
            Id = new ServiceId(run.Id), Meta = ObjectMeta.New(now), Spec = spec,
            RegistryAuth = state.Service(sourceTask.ServiceId)!.RegistryAuth,
        }, state.DefaultsOf(sourceTask) with { Data = null }); // the original's values would keep its volumes

        // The target (run.Volume) replaces the backed-up volume. Other writable data becomes an anonymous volume.
        Mount Isolated(Mount mount)
        {
            if (mount.Type == MountType.Volume && sourceMounts.Contains(mount.Source))
                return mount with { Source = run.Volume };
            if (!IsSharedAndWritable(mount))
                return mount;
            return LooksLikeConfiguration(mount)
                ? mount with { ReadOnly = true }
                : new Mount { Type = MountType.Volume, Target = mount.Target };
        }
    }

    /// <summary>Reports how each writable bind mount is treated, because that depends on a guess.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupRun run)
    {
        if (SourceTaskOf(state, run.Namespace, run.Source) is not { } sourceTask)
            return [];
        return state.SpecOf(sourceTask).Template.AllMounts()
            .Where(mount => mount.Type == MountType.Bind && IsSharedAndWritable(mount))
            .Select(mount => LooksLikeConfiguration(mount)
                ? $"the temporary service mounts {mount.Target} read-only, because it looks like configuration"
                : $"the temporary service gets an empty {mount.Target}. If it needs those files, make that mount "
                    + "read-only").Distinct();
    }

    public static IEnumerable<Change> Remove(StateSnapshot state, BackupRun run) =>
        run.UsesTemporaryService && state.Service(new ServiceId(run.Id)) is { } service ? [Change.Delete(service)] : [];

    private static bool IsInherited(string label) => ProbeOptions.IsProbeLabel(label)
        || label == IsolationOptions.Runtime.Label || label == ServiceOptions.DockerSocket.Label;

    /// <summary>False for read-only mounts, anonymous volumes and emptyDir volumes.</summary>
    private static bool IsSharedAndWritable(Mount mount) =>
        mount is { ReadOnly: false, Source.Length: > 0 } && !mount.IsScratch();

    /// <summary>Detects configuration mounts, on which Compose files often omit <c>:ro</c>. They are mounted read-only,
    /// so a wrong guess can only make the temporary service fail to start.</summary>
    internal static bool LooksLikeConfiguration(Mount mount) => mount.Type == MountType.Bind
        && (Path.HasExtension(mount.Target)
            || mount.Target.Split('/') is ["", "etc" or "docker-entrypoint-initdb.d", ..]);
}
