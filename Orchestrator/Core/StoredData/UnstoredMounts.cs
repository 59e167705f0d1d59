using System.Runtime.CompilerServices;
using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.StoredData;

/// <summary>Version 0.7 stores no values for mounts. Its revisions get those that it would apply, so that an upgrade
/// moves no task. A host path that it has bound gets a record, which overrides the scope. Pure.</summary>
/// <remarks>Frozen: the result is part of stored revisions, so it must not follow admission's table.</remarks>
public static class UnstoredMounts
{
    private static readonly ConditionalWeakTable<ServiceSpec, DataValues> Cache = [];

    private static readonly string[] SystemPaths =
    [
        "/", "/etc", "/etc/localtime", "/etc/timezone", "/home", "/media", "/mnt", "/opt", "/srv", "/tmp", "/usr",
        "/var", "/var/lib", "/var/lib/docker", "/var/log", "/var/run",
    ];

    public static ImmutableArray<string> TemporaryPaths { get; } =
        ["/tmp", "/run", "/var/cache", "/var/log", "/var/lock", "/var/run", "/var/tmp"];

    public static DataValues Of(ServiceSpec spec, ResolvedDefaults defaults) => Cache.GetOrAdd(spec, Resolve, defaults);

    private static DataValues Resolve(ServiceSpec spec, ResolvedDefaults defaults)
    {
        var dialect = spec.Labels.ContainsKey(WorkloadLabels.Origin) ? MountRow.Kubernetes
            : spec.Labels.GetValueOrDefault(LabelNames.Semantics) == LabelNames.SwarmSemantics ? MountRow.Swarm
            : MountRow.Default;
        var containers = spec.Template.PodContainers().Select(item => (item.Name, item.Container))
            .Prepend((Name: "", spec.Template.Container));
        return new()
        {
            Mounts =
            [
                .. containers.SelectMany(item => item.Container.Mounts
                    .Select(mount => ValuesOf(spec, defaults, dialect, item.Name, mount))
                    .Append(OfImage(spec, dialect, item.Container) with { Container = item.Name })),
            ],
            ServersFailOver = !spec.HasSafeDefaults || dialect == MountRow.Kubernetes,
        };
    }

    private static MountValues OfImage(ServiceSpec spec, MountRow dialect, ContainerSpec container)
    {
        var values = new MountValues { Scope = MountScope.Replica, BackingRow = MountRow.Earlier };
        if (spec.Mode.IsJob || dialect != MountRow.Default)
            return values.With(Backing.None, spec.Mode.IsJob ? MountRow.Job : dialect);
        return new UnstoredDatabase(container).Kind == DatabaseKind.Redis
            ? values.With(FailoverPolicy.NodeLost, MountRow.Redis)
            : values;
    }

    private static MountValues ValuesOf(
        ServiceSpec spec, ResolvedDefaults defaults, MountRow dialect, string container, Mount mount)
    {
        var (target, driver) = (MountSources.Normalize(mount.Target), mount.Volume?.Driver);
        var values = new MountValues { Source = mount.Source, Target = target, Content = ContentOf(mount, target) };
        if (mount.Source.Length == 0 || mount.IsScratch() || VolumeDrivers.IsTmpfs(driver))
            return values with { Backing = Backing.None, Scope = MountScope.Replica, Container = container };
        if (MountPaths.HostPathOf(mount) is not null)
        {
            var row = values.Content == MountContent.System ? MountRow.SystemPath : MountRow.Earlier;
            return values.With(MountScope.Node, row).With(FailoverPolicy.NodeLost, row) with { Backing = Backing.Host };
        }
        if (VolumeDrivers.IsRemote(driver))
            return values.With(FailoverPolicy.NodeLost, MountRow.SharedStorage) with { Backing = Backing.Remote };
        if (mount.Source.Contains(".Task.", StringComparison.Ordinal))
            return values.With(MountScope.Replica, MountRow.Template);
        if (spec.Mode.IsGlobal)
            return values.With(MountScope.Node, MountRow.SeveralNodes);
        if (ContainerOptions.IsSingleCopy(mount))
            return values.With(MountScope.Shared, MountRow.Stated);
        if (!spec.HasSafeDefaults || dialect != MountRow.Default)
            return values.With(
                AutoscaleOptions.MaxConcurrency(spec) > 1 ? MountScope.Node : MountScope.Shared, MountRow.Earlier);
        if (spec.Mode.Replicas > 1 && spec.Template.AllMounts().All(IsCache))
            return values.With(MountScope.Node, MountRow.LogsOrCache)
                .With(FailoverPolicy.NodeLost, MountRow.LogsOrCache);
        return AutoscaleOptions.MaxConcurrency(spec) > 1 && !AreCopiesShared(spec, defaults, mount)
            ? values.With(MountScope.Node, MountRow.Earlier)
            : values;
    }

    private static bool AreCopiesShared(ServiceSpec spec, ResolvedDefaults defaults, Mount mount) =>
        !mount.Source.Contains("{{", StringComparison.Ordinal)
        && spec.Template.AllMounts().Any(other => other.Source == mount.Source && !other.ReadOnly)
        && defaults.Claims.IsEmpty && ServiceOptions.SingleWriter.Of(spec).IsEmpty
        && spec.Template.Placement is not ({ MaxReplicasPerNode: > 0 } or { Spread.IsEmpty: false })
        && spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Host) != true
        && ServiceOptions.Strategy.Of(spec) != SchedulingStrategy.Spread
        && !spec.Labels.Concat(spec.Template.Container.Labels).Any(label =>
            label.Key.EndsWith(".affinities", StringComparison.Ordinal) && label.Value.Contains('!'));

    private static bool IsCache(Mount mount) => mount.Type == MountType.Tmpfs
        || (mount is { Type: MountType.Volume, ReadOnly: false }
            && MountSources.IsWithin(MountSources.Normalize(mount.Target), "/var/cache"));

    private static MountContent ContentOf(Mount mount, string target)
    {
        var source = MountSources.Normalize(mount.Source);
        if (source.EndsWith(".sock", StringComparison.Ordinal) || SystemPaths.Contains(source)
            || source.Split('/') is ["", "dev" or "proc" or "sys" or "run", ..])
            return MountContent.System;
        return target.Split('/') switch
        {
            ["", "etc" or "docker-entrypoint-initdb.d", ..] => MountContent.Configuration,
            ["", "data"] or ["", "bitnami", ..] => MountContent.ServerData,
            _ => Path.HasExtension(target) ? MountContent.SingleFile : MountContent.Data,
        };
    }
}
