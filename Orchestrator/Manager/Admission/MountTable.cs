using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Admission;

/// <summary>The table that supplies the values of each mount. The first matching row applies. Labels override the
/// result where it is read (<see cref="StatedValues"/>). Pure; single use.</summary>
/// <param name="state">the view of the spec's namespace, before the spec is stored</param>
/// <param name="claims">the default claims of the spec</param>
/// <param name="facts">by path, for the <see cref="NewHostPaths"/></param>
internal sealed class MountTable(
    StateSnapshot state, ServiceSpec spec, ImmutableArray<WriterClaim> claims,
    IReadOnlyDictionary<string, PathFacts> facts)
{
    private readonly Service? _old = state.ServiceNamed(spec.Name);
    private readonly MountRow _preset = PresetOf(spec);
    private readonly bool _hasReplicas = AutoscaleOptions.MaxConcurrency(spec) > 1;

    /// <summary>The paths whose values depend on what the nodes have there.</summary>
    public static IEnumerable<string> NewHostPaths(StateSnapshot state, ServiceSpec spec)
    {
        var table = new MountTable(state, spec, [], ImmutableDictionary<string, PathFacts>.Empty);
        return HostMount.AllOf(spec)
            .Where(mount => mount.Source == mount.Path && !ServiceOptions.VolumeFailover.Of(spec)
                && table.WithoutFacts(mount) is null)
            .Select(mount => mount.Path).Distinct();
    }

    public DataValues Resolve()
    {
        var containers = spec.Template.PodContainers().Select(item => (item.Name, item.Container))
            .Prepend((Name: "", spec.Template.Container));
        return new()
        {
            Mounts =
            [
                .. containers.SelectMany(item => item.Container.Mounts.Select(mount => Of(item.Name, mount))
                    .Concat(OfImage(item.Name, item.Container))),
            ],
            ServersFailOver = _old is { Spec.HasSafeDefaults: false } || _preset == MountRow.Kubernetes,
        };
    }

    private static MountRow PresetOf(ServiceSpec spec)
    {
        if (spec.Labels.ContainsKey(WorkloadLabels.Origin))
            return MountRow.Kubernetes;
        return spec.Labels.GetValueOrDefault(LabelNames.Semantics) == LabelNames.SwarmSemantics
            ? MountRow.Swarm
            : MountRow.Default;
    }

    private static MountValues Default(Mount mount, Backing backing) => new()
    {
        Source = mount.Source, Target = MountSources.Normalize(mount.Target), Backing = backing,
        Content = MountContents.Of(mount),
    };

    /// <summary>Each node has its own files, and no task waits for them.</summary>
    private static MountValues OnEachNode(MountValues values, MountRow row) =>
        values.With(MountScope.Node, row).With(FailoverPolicy.NodeLost, row);

    private static MountValues Remote(Mount mount) => Default(mount, Backing.Remote)
        .With(Backing.Remote, MountRow.SharedStorage).With(MountScope.Shared, MountRow.SharedStorage)
        .With(FailoverPolicy.NodeLost, MountRow.SharedStorage);

    /// <summary>The replica's next task may get another name, so there is no copy to return to.</summary>
    private static bool IsUnstable(Mount mount) =>
        VolumeMounts.IsPerTask(mount) || VolumeMounts.HasPlaceholder(mount, ".Node.");

    /// <returns>nothing if the default applies to all volumes of the image</returns>
    private IEnumerable<MountValues> OfImage(string name, ContainerSpec container)
    {
        var plain = new MountValues { Container = name, Scope = MountScope.Replica };
        var values = plain;
        if (spec.Mode.IsJob || _preset != MountRow.Default)
            return [values.With(Backing.None, spec.Mode.IsJob ? MountRow.Job : _preset)];
        if (_old is not null && state.DataOf(_old).OfUnnamed(name, "").BackingRow == MountRow.Earlier)
            values = values.With(Backing.Managed, MountRow.Earlier);
        if (DatabaseImages.KindOf(container.Image) == DatabaseKind.Redis)
            values = values.With(FailoverPolicy.NodeLost, MountRow.Redis);
        return ReferenceEquals(values, plain) ? [] : [values];
    }

    private MountValues Of(string container, Mount mount)
    {
        var driver = mount.Volume?.Driver;
        if (mount.Source.Length == 0 || mount.IsScratch() || VolumeDrivers.IsTmpfs(driver))
            return Default(mount, Backing.None) with { Scope = MountScope.Replica, Container = container };
        if (HostMount.Of(spec, slot: 1, mount) is { } host)
            return WithoutFacts(host) ?? OfNewHostPath(host);
        return VolumeDrivers.IsRemote(driver) ? Remote(mount) : OfVolume(mount);
    }

    private MountValues OfVolume(Mount mount)
    {
        var values = Default(mount, Backing.Managed);
        if (IsUnstable(mount))
            return OnEachNode(values, MountRow.Template);
        if (VolumeMounts.IsPerSlot(mount))
            return values.With(MountScope.Replica, MountRow.Template);
        if (spec.Mode.IsGlobal)
            return values.With(MountScope.Node, MountRow.SeveralNodes);
        if (ContainerOptions.IsSingleCopy(mount))
            return values.With(MountScope.Shared, MountRow.Stated);
        var isScaledCache = _hasReplicas && values.Content == MountContent.LogsOrCache && _old is not null
            && AutoscaleOptions.MaxConcurrency(_old.Spec) <= 1;
        if (Deployed(mount) is { ScopeRow: not MountRow.Stated } deployed && HasCopies(mount) && !isScaledCache
            && !HasNewPreset())
            return deployed;
        if (!_hasReplicas)
            return values;
        if (_preset != MountRow.Default)
            return values.With(MountScope.Node, _preset);
        if (!claims.IsEmpty || !ServiceOptions.SingleWriter.Of(spec).IsEmpty || StatesServer())
            return values.With(MountScope.Node, MountRow.Database);
        if (values.Content == MountContent.LogsOrCache && !mount.ReadOnly)
            return OnEachNode(values, MountRow.LogsOrCache);
        if (StatesSpread())
            return values.With(MountScope.Node, MountRow.SeveralNodes);
        return IsWritten(mount) ? values : values.With(MountScope.Node, MountRow.ReadOnly);
    }

    /// <returns>null if the rows that remain need the facts of the nodes</returns>
    private MountValues? WithoutFacts(HostMount host)
    {
        var (values, copy) = (Default(host.Mount, Backing.Host), PathCopies.OwnCopy(state, spec, host));
        if (copy is { HostPath.Name.Length: > 0 } && host.IsBoundBy(copy, values))
            return values.With(MountScope.Shared, MountRow.Bound).With(FailoverPolicy.Never, MountRow.Bound);
        if (values.Content == MountContent.System)
            return OnEachNode(values, MountRow.SystemPath);
        if (spec.Mode.IsGlobal)
            return OnEachNode(values, MountRow.SeveralNodes);
        if (spec.Labels.ContainsKey(OneOffLabels.Source)) // it follows the service that it copies
            return OnEachNode(values, MountRow.Job);
        if (IsUnstable(host.Mount) || VolumeMounts.HasPlaceholder(host.Mount, ".Service.ID"))
            return OnEachNode(values, MountRow.Template);
        if (Deployed(host.Mount) is { } deployed && !IsRestated(host.Mount))
            return deployed;
        if (_preset == MountRow.Swarm || (_preset == MountRow.Kubernetes && _hasReplicas))
            return OnEachNode(values, _preset);
        if (copy is not null && !ReplicaSharing.NeedsSeveralNodes(spec))
            return VolumeMounts.IsPerSlot(host.Mount) ? values.With(MountScope.Replica, MountRow.Template) : values;
        return null;
    }

    private MountValues OfNewHostPath(HostMount host)
    {
        var values = Default(host.Mount, Backing.Host);
        var found = facts.GetValueOrDefault(host.Source) ?? new(ImmutableDictionary<NodeId, PathReport>.Empty);
        if (!found.MayBeLocal)
            return Remote(host.Mount);
        if (VolumeMounts.IsPerSlot(host.Mount) && IsWritten(host.Mount))
            return values.With(MountScope.Replica, MountRow.Template);
        var eligible = state.Nodes.Values.Where(node => NodeEligibility.Allows(node, spec)).ToList();
        var (withContent, withPath) = (NodesWithData(host, eligible, found), eligible.FindAll(found.ExistsOn));
        if (withPath.Count < eligible.Count)
            values = values with { FoundOn = [.. withPath.Select(node => node.Id)] };
        if (_hasReplicas && StatesSpread())
            return OnEachNode(values, MountRow.SeveralNodes);
        if (!IsWritten(host.Mount))
            return OnEachNode(values, MountRow.ReadOnly);
        if (_hasReplicas && values.Content == MountContent.LogsOrCache)
            return OnEachNode(values, MountRow.LogsOrCache);
        if (values.Content == MountContent.Configuration && eligible.Count > 1
            && eligible.TrueForAll(found.HasContentOn))
            return OnEachNode(values, MountRow.Configuration);
        if (_hasReplicas && withContent.Count > 1)
            return OnEachNode(values, MountRow.SeparateCopies);
        return withContent.Count == 0
            ? values
            : values with { FoundOn = [.. withContent.Select(node => node.Id)], HasContent = true };
    }

    /// <summary>Among the nodes with content, those on which the service has run come first.</summary>
    private List<Node> NodesWithData(HostMount host, List<Node> eligible, PathFacts found)
    {
        var running = _old is null ? [] : state.ActiveTasksOf(_old.Id).Select(task => state.Node(task.NodeId));
        var used = running.OfType<Node>().Union(PlacementRecords.NodesOf(state, spec)).ToList();
        if (used.Count > 0 && Deployed(host.Mount) is not null)
            return used;
        var withContent = eligible.FindAll(found.HasContentOn);
        return withContent.FindAll(used.Contains) is [_, ..] own ? own : withContent;
    }

    /// <summary>From the newest revision that has the mount, so that a rollback finds its values too.</summary>
    private MountValues? Deployed(Mount mount) => _old is null
        ? null
        : state.RevisionsOf(_old.Id).Reverse().Select(revision => RevisionDefaults.DataOf(revision).Find(mount))
            .FirstOrDefault(values => values is not null);

    /// <summary>The update changes what the user has said about a deployed host path.</summary>
    private bool IsRestated(Mount mount)
    {
        var old = _old!.Spec;
        return HasNewPreset() || (IsUnbound(old) && !IsUnbound(spec))
            || (IsWritten(mount) && old.Template.AllMounts().Where(other => other.Source == mount.Source).ToList()
                is [_, ..] before && before.TrueForAll(other => other.ReadOnly));

        bool IsUnbound(ServiceSpec one) => !PathCopies.Binds(StatedValues.Apply(one, Default(mount, Backing.Host)));
    }

    /// <summary>A service from before the label may get it from a file that has not changed.</summary>
    private bool HasNewPreset() => _old!.Spec.HasSafeDefaults && PresetOf(_old.Spec) != _preset;

    private bool HasCopies(Mount mount) => VolumeMounts.Of(spec, _old!.Id, slot: 1)
        .Any(volume => volume.Mount.Source == mount.Source && state.CopiesOf(volume.Name).Any());

    private bool IsWritten(Mount mount) =>
        spec.Template.AllMounts().Any(other => other.Source == mount.Source && !other.ReadOnly);

    /// <summary>Other programs use /data/db too, so that path needs the report of a node.</summary>
    private bool StatesServer() => DatabaseServers.ClaimOf(spec.Template.Container)
        is { Server: not DatabaseKind.None, Target: not ("" or "/data/db") };

    private bool StatesSpread() => spec.Template.Placement is { MaxReplicasPerNode: > 0 } or { Spread.IsEmpty: false }
        || spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Host) == true
        || ServiceOptions.Strategy.Of(spec) == SchedulingStrategy.Spread
        || PlacementLabels.HasAntiAffinity(spec);
}
