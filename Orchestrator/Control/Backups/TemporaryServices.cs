using Orchestrator.Control.Services;
using Orchestrator.Control.Upgrades;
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
        var uses = VolumeMounts.WithPaths(state, sourceTask)
            .Where(item => item.Name == backedUpVolume && !item.IsIndirect).ToList();
        var sourceMounts = uses.Select(item => item.Mount.Source).ToHashSet();
        var template = uses.Where(use => use.Owner is not null)
            .Aggregate(original.Template, (current, use) => KeptVolumes.AddMount(current, use.Owner!, use.Mount));
        var data = state.DataOf(sourceTask);
        var spec = new ServiceSpec
        {
            Name = $"restore-{run.Id}", Namespace = run.Namespace, Restrictions = original.Restrictions,
            HasSafeDefaults = original.HasSafeDefaults, // restricts a read-only Docker socket
            Labels = original.Labels.RemoveRange(original.Labels.Keys.Where(key => !IsInherited(key)))
                .Add(LabelNames.Semantics, DataDefaults.Swarm), // it must leave no volume behind
            Template = template.MapContainers(item => item with { Mounts = [.. item.Mounts.SelectMany(Isolated)] })
                with { Networks = [new() { Network = NodeNetworks.None }], Placement = null, Restart = null },
        };
        return Revisions.First(state.In(run.Namespace), new Service
        {
            Id = new ServiceId(run.Id), Meta = ObjectMeta.New(now), Spec = spec,
            RegistryAuth = state.Service(sourceTask.ServiceId)!.RegistryAuth,
        }, state.DefaultsOf(sourceTask) with
        {
            Data = state.AllowsNewFields() ? ValuesOf(spec.Template, data, run.Volume) : null,
        });

        // The target (run.Volume) replaces the backed-up volume. Other writable data becomes an anonymous volume.
        // Configuration is mounted read-only, so a wrong value can only make the service fail to start.
        Mount[] Isolated(Mount mount)
        {
            if (sourceMounts.Contains(mount.Source))
                return uses[0].IsPath
                    ? [new() { Type = MountType.Volume, Source = run.Volume, Target = mount.Target }]
                    : [mount with { Source = run.Volume }];
            if (!IsSharedAndWritable(mount))
                return [mount];
            if (data.IsConfiguration(mount))
                return [mount with { ReadOnly = true }];
            return IsSystemPath(data, mount) ? [] : [new() { Type = MountType.Volume, Target = mount.Target }];
        }
    }

    /// <summary>The service waits for the target volume, and leaves no volume without a name behind.</summary>
    private static DataValues ValuesOf(TaskTemplate template, DataValues original, string target) => original with
    {
        Mounts =
        [
            .. from item in template.PodContainers().Select(item => (item.Name, item.Container))
                   .Prepend((Name: "", template.Container))
               from mount in item.Container.Mounts.Add(new() { Target = "" }) // stands for the image's volumes
               let own = new MountValues { Source = mount.Source, Target = MountSources.Normalize(mount.Target) }
               select mount.Source.Length == 0
                   ? own with { Container = item.Name, Backing = Backing.None, Scope = MountScope.Replica }
                   : mount.Source == target ? own : original.Find(mount) ?? own,
        ],
    };

    /// <summary>Reports how each writable bind mount is treated, because that depends on a guess.</summary>
    public static IEnumerable<string> WarningsOf(StateSnapshot state, BackupRun run)
    {
        if (SourceTaskOf(state, run.Namespace, run.Source) is not { } sourceTask)
            return [];
        var data = state.DataOf(sourceTask);
        return state.SpecOf(sourceTask).Template.AllMounts()
            .Where(mount => mount.Type == MountType.Bind && IsSharedAndWritable(mount))
            .Where(mount => PathNames.OfHostPath(mount.Source) != run.Source)
            .Select(mount => data.IsConfiguration(mount)
                ? $"the temporary service mounts {mount.Target} read-only, because it looks like configuration"
                : $"the temporary service {(IsSystemPath(data, mount) ? "does not mount" : "gets an empty")} "
                    + $"{mount.Target}. If it needs those files, make that mount read-only").Distinct();
    }

    public static IEnumerable<Change> Remove(StateSnapshot state, BackupRun run) =>
        run.UsesTemporaryService && state.Service(new ServiceId(run.Id)) is { } service ? [Change.Delete(service)] : [];

    private static bool IsInherited(string label) => ProbeOptions.IsProbeLabel(label)
        || label == IsolationOptions.Runtime.Label || label == ServiceOptions.DockerSocket.Label;

    /// <summary>False for read-only mounts, anonymous volumes and emptyDir volumes.</summary>
    private static bool IsSharedAndWritable(Mount mount) =>
        mount is { ReadOnly: false, Source.Length: > 0 } && !mount.IsScratch();

    /// <summary>It may be a socket or a file, which no volume can replace, or a folder that must be writable.</summary>
    private static bool IsSystemPath(DataValues data, Mount mount) => data.Find(mount)?.Content == MountContent.System;
}
