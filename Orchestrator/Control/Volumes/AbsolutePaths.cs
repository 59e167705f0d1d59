using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Volumes;

/// <summary>Pins a service that starts to write to an absolute host path on a local disk, together with the new
/// services that read it. <see cref="HostPathPinner"/> chooses the node. Pure; single use.</summary>
/// <remarks>Clients create a stack's services one by one. Each creation therefore decides again for the services of the
/// stack that have no node yet, so that their order does not matter.</remarks>
/// <param name="state">the view of the spec's namespace, before the spec is stored</param>
public sealed class AbsolutePaths(StateSnapshot state, ServiceSpec spec)
{
    private readonly ServiceSpec? _old = state.ServiceNamed(spec.Name)?.Spec;

    public List<string> Warnings { get; } = [];

    /// <summary>The paths whose <see cref="PathFacts"/> the decision needs.</summary>
    public IEnumerable<string> ToExamine =>
        Members.Where(member => member.Template.HasMounts()).SelectMany(NewPathsOf).Select(path => path.Source)
            .Distinct();

    private List<ServiceSpec> Members => field ??= [spec, .. UnplacedPeers()];

    /// <summary>Omits sockets, devices, system directories and templates. A task of <c>exec --new</c> only follows
    /// the service that it copies.</summary>
    public static IEnumerable<ProjectPath> MayPin(ServiceSpec spec) =>
        !spec.Template.HasMounts() || StatesSwarm(spec) || ServiceOptions.VolumeFailover.Of(spec)
        || spec.Labels.ContainsKey(OneOffLabels.Source) || new ServicePaths(spec, []).NeedsSeveralNodes
            ? []
            : HostPathPins.HostPathsOf(spec).Where(
                path => MountSources.IsData(path.Source) && !path.Source.Contains("{{", StringComparison.Ordinal));

    /// <param name="facts">by path; a path without facts pins nothing</param>
    /// <returns>the changes of placement records, to be stored with the spec</returns>
    public List<Change> Pin(IReadOnlyDictionary<string, PathFacts> facts, DateTimeOffset now)
    {
        // Without a project folder, the origin only stands in until some node meets the service's constraints.
        if (!Members.Exists(member => member.Template.HasMounts())
            || state.Nodes.Values.FirstOrDefault() is not { } origin)
            return [];
        if (StatesSwarm(spec))
            return [.. Release(now)];
        var local = Members.ToDictionary(member => member.Name, member => NewPathsOf(member)
            .Where(path => facts.GetValueOrDefault(path.Source) is { MayBeLocal: true }).ToList());
        var written = Members.Where(member => !HasSeveralPods(member))
            .SelectMany(member => local[member.Name].Where(path => !IsConfiguration(member, path, facts[path.Source])))
            .Concat(PinnedPaths()).Where(path => path.IsWritable).ToList();
        var services = Members.ConvertAll(member => PathsOf(member, local[member.Name].Where(IsWritten), facts));
        var pinner = new HostPathPinner(state, origin, isLocal: false, now);
        List<Change> changes = services.Exists(service => service.AbsolutePaths.Any())
            ? [.. pinner.PinPaths(ServicePaths.Groups(services).FirstOrDefault(g => g.Contains(services[0])) ?? [])]
            : [];
        Warnings.AddRange(pinner.Warnings);
        if (_old is null && pinner.Records.All(record => record.Key != services[0].Key))
            changes.AddRange(HostPathPinner.Inherit(state, spec, now));
        foreach (var path in local[spec.Name].Where(path => !IsWritten(path)))
            WarnOfUnpinned(path, facts[path.Source]);
        return changes;

        bool IsWritten(ProjectPath path) => written.Exists(other => MountSources.Overlap(other.Source, path.Source));
    }

    private static bool StatesSwarm(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(LabelNames.Semantics) == DataDefaults.Swarm;

    /// <summary>Replicated pods expect to spread over the nodes, and to use each node's own hostPath.</summary>
    private static bool HasSeveralPods(ServiceSpec spec) =>
        spec.Labels.ContainsKey(WorkloadLabels.Origin) && spec.Mode.Replicas > 1;

    /// <summary>Configuration is often mounted without <c>ro</c>. If every node has it, none has the only copy.
    /// </summary>
    private bool IsConfiguration(ServiceSpec member, ProjectPath path, PathFacts facts) =>
        member.Template.AllMounts().Where(mount => MountPaths.HostPathOf(mount) == path.Source)
            .Select(mount => MountSources.Normalize(mount.Target))
            .All(target => MountSources.IsWithin(target, "/etc") || MountSources.IsWithin(target, "/usr/local/etc"))
        && state.Nodes.Values.Where(node => NodeEligibility.Allows(node, member)).ToList() is [_, _, ..] eligible
        && eligible.TrueForAll(facts.HasContentOn);

    /// <summary>A stored service keeps its placement, and no service is pinned by a path that it has used without a
    /// pin: the data may be on several nodes.</summary>
    private IEnumerable<ProjectPath> NewPathsOf(ServiceSpec member)
    {
        var paths = MayPin(member).ExceptBy(ProjectPathsOf(member).Select(path => path.Source), path => path.Source);
        if (!ReferenceEquals(member, spec) || _old is null)
            return paths;
        var earlier = MayPin(_old).ToList();
        return paths.Where(path => _old.HasSafeDefaults
            && !earlier.Exists(old => old.Source == path.Source && (old.IsWritable || !path.IsWritable)));
    }

    /// <summary>The client has pinned these already, because only it knows the project folder.</summary>
    private IEnumerable<ProjectPath> ProjectPathsOf(ServiceSpec member) =>
        HostPathPins.Of(state, member)?.Paths.Where(path => path.Name.Length > 0) ?? [];

    private ServicePaths PathsOf(
        ServiceSpec member, IEnumerable<ProjectPath> absolute, IReadOnlyDictionary<string, PathFacts> facts)
    {
        var paths = absolute.ToList();
        return new(member, ProjectPathsOf(member).Concat(paths))
        {
            Facts = paths.ToDictionary(path => path.Source, path => facts[path.Source]),
            IsUnplaced = _old is null,
        };
    }

    private IEnumerable<ProjectPath> PinnedPaths() => HostPathPins.RecordsIn(state, spec.Namespace)
        .Where(record => record.Pin!.IsConfirmed || state.ServiceNamed(record.DisplayName) is not null)
        .SelectMany(record => record.Pin!.Paths);

    private IEnumerable<ServiceSpec> UnplacedPeers()
    {
        if (_old is not null || !MayShareNode(spec) || !spec.Labels.TryGetValue(StackLabels.Namespace, out var stack))
            return [];
        return new StackObjects(state, stack).Services
            .Where(peer => peer.Revision == 1 && !StatesSwarm(peer.Spec))
            .Where(peer => peer.Spec.HasSafeDefaults)
            .Where(peer => state.TasksOf(peer.Id).Values.All(task => task.NodeId is null)).Select(peer => peer.Spec);

        static bool MayShareNode(ServiceSpec spec) => spec.Template.HasMounts() || !Dependencies.Of(spec).IsEmpty;
    }

    /// <summary>A service that starts to state Swarm mode's behavior loses the pins of its absolute paths. A stored
    /// service keeps them, because it may get the label from a file that has not changed.</summary>
    private IEnumerable<Change> Release(DateTimeOffset now)
    {
        if ((_old is not null && (!_old.HasSafeDefaults || StatesSwarm(_old)))
            || HostPathPins.StoredFor(state, spec) is not { Paths.IsEmpty: false } pin)
            return [];
        var kept = pin.Paths.RemoveAll(path => path.Name.Length == 0);
        var record = PlacementRecords.RecordOf(state, spec, now);
        return PlacementRecords.Changes(
            state, [record with { Pin = kept.IsEmpty ? null : pin with { Paths = kept } }], now);
    }

    private void WarnOfUnpinned(ProjectPath path, PathFacts facts)
    {
        var eligible = state.Nodes.Values
            .Where(node => facts.Reports.ContainsKey(node.Id) && NodeEligibility.Allows(node, spec)).ToList();
        var isUneven = eligible.Exists(facts.HasContentOn) && !eligible.TrueForAll(facts.HasContentOn);
        if ((isUneven || (path.IsWritable && eligible.Count > 1))
            && !ProjectPathsOf(spec).Any() && !PinnedPaths().Any(item => item.Source == path.Source))
            Warnings.Add($"service {spec.Name} is not bound to a node by {path.Source}"
                + (isUneven ? $", which has content only on {string.Join(", ", facts.HostsWithContent(state))}" : "")
                + ". Add a placement constraint");
    }
}
