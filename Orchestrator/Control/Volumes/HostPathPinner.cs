using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Volumes;

/// <summary>Pins the services of one deployment to the nodes that have the files of their relative bind mounts, like a
/// required node affinity. Services that share data form a group. A service keeps its stored pin if possible. Otherwise
/// it gets the first eligible node with its own or its group's data, or else a newly chosen node. A pin is unconfirmed
/// until a task has run on the node or a user has chosen the node. Pure; use one instance per decision.</summary>
/// <param name="state">the view of the stack's namespace</param>
/// <param name="origin">the node that has the Compose project's folder, or is most likely to have it</param>
/// <param name="isLocal">the client runs on that node, so the folder is known to be there</param>
public sealed class HostPathPinner(StateSnapshot state, Node origin, bool isLocal, DateTimeOffset now)
{
    private const int MaxAlternatives = 20;
    private const int MaxEarlierPaths = 50;

    private readonly SortedDictionary<string, PlacementRecord> _records = new(StringComparer.Ordinal);

    public List<string> Warnings { get; } = [];

    public IEnumerable<PlacementRecord> Records => _records.Values;

    /// <summary>Copies an existing pin to a new service that mounts the pinned path by its absolute name.</summary>
    public static IEnumerable<Change> Inherit(StateSnapshot state, ServiceSpec spec, DateTimeOffset now)
    {
        if (state.Placements.IsEmpty || !HostPathPins.HostPathsOf(spec).Any()
            || HostPathPins.Of(state, spec) is not null)
            return [];
        var service = new ServicePaths(spec, HostPathPins.HostPathsOf(spec));
        var pin = HostPathPins.RecordsIn(state, spec.Namespace).Select(record => record.Pin!).FirstOrDefault(
            item => item.IsConfirmed && item.Paths.Any(service.Overlaps) && MayRunOn(item, service, state));
        if (pin is null || service.AllowsFailover || service.NeedsSeveralNodes)
            return [];
        pin = pin with { Paths = service.Paths.RemoveAll(path => !pin.Overlaps(path.Source)) };
        return PlacementRecords.Changes(state, [PlacementRecords.RecordOf(state, spec, now) with { Pin = pin }], now);
    }

    public IEnumerable<Change> PinPaths(IReadOnlyList<ServicePaths> services)
    {
        var withoutFailover = services.Where(service => !service.AllowsFailover).ToList();
        WarnOfUnpinnable(withoutFailover.Where(service => service.NeedsSeveralNodes && !service.Paths.IsEmpty));
        foreach (var group in ServicePaths.Groups(withoutFailover.Where(service => !service.NeedsSeveralNodes)))
        {
            var unpinned = group.Where(service => !TryKeepPin(service) && !StaysUnpinned(service)).ToList();
            // Services with the fewest eligible nodes choose first, and the others join them.
            foreach (var service in unpinned.OrderBy(item => item.Paths.IsEmpty)
                .ThenBy(item => EligibleNodesOriginFirst([item]).Count))
                ChoosePin(service, group);
        }
        return PlacementRecords.Changes(state, _records.Values, now);
    }

    private void WarnOfUnpinnable(IEnumerable<ServicePaths> services)
    {
        foreach (var service in services.Where(item => state.Nodes.Count > 1 && IsNew(item)))
            Warnings.Add($"{service.Spec.Name} runs on several nodes, so {service.Paths[0].Source} is bound to none: "
                + "each node needs its own copy. For a file, use a config instead");
    }

    private bool IsNew(ServicePaths service) => state.ServiceNamed(service.Spec.Name) is null;

    /// <summary>Whether the pin's node suits the service. True for a removed node: the service then waits.</summary>
    private static bool MayRunOn(HostPathPin pin, ServicePaths service, StateSnapshot state) =>
        state.Node(pin.NodeId) is not { } node || NodeEligibility.Allows(node, service.Spec);

    /// <returns>false if the service is not pinned yet</returns>
    private bool TryKeepPin(ServicePaths service)
    {
        if (service.Paths.IsEmpty || HostPathPins.StoredFor(state, service.Spec) is not { Paths.IsEmpty: false } pin)
            return false;
        var exists = !IsNew(service);
        var hasSamePath = pin.Paths.Any(old => service.Overlaps(old) || service.Paths.Any(p => p.Name == old.Name));
        // A confirmed pin also applies to a recreated service with the same paths. An unconfirmed pin is kept only if
        // the service exists and its spec still allows the node.
        var isKept = pin.IsConfirmed ? exists || hasSamePath : exists && MayRunOn(pin, service, state);
        if (!isKept)
            return false;
        var earlier = pin.Paths.ExceptBy(service.Paths.Select(path => path.Source), path => path.Source);
        RecordPin(service, pin with { Paths = [.. service.Paths, .. earlier.Take(MaxEarlierPaths)] });
        return true;
    }

    /// <summary>Whether the service already runs without a pin. It gets none, as its data may be on any node.</summary>
    private bool StaysUnpinned(ServicePaths service)
    {
        if (UnpinnedDataNodesOf(service.Spec).Skip(1).Any())
            return true; // it has written on several nodes
        if (state.ServiceNamed(service.Spec.Name)?.Spec is not { } stored)
            return false;
        if (service.Paths.IsEmpty)
            return true;
        var wasUnpinned = !ServiceOptions.VolumeFailover.Of(stored) && HostPathPins.Of(state, stored) is null;
        return wasUnpinned && BindsSameSourcesOrTargets(stored, service);
    }

    private static bool BindsSameSourcesOrTargets(ServiceSpec stored, ServicePaths service)
    {
        var targets = service.Spec.Template.AllMounts()
            .Where(mount => service.Paths.Any(path => path.Source == MountPaths.HostPathOf(mount)))
            .Select(mount => mount.Target).ToHashSet();
        return HostPathPins.HostPathsOf(stored).Any(service.Overlaps)
            || stored.Template.AllMounts().Any(mount => mount.Type == MountType.Bind && targets.Contains(mount.Target));
    }

    private void ChoosePin(ServicePaths service, List<ServicePaths> group)
    {
        // A service that no longer mounts any path keeps its confirmed pin, in case it mounts the paths again.
        if (service.Paths.IsEmpty && HostPathPins.StoredFor(state, service.Spec) is { IsConfirmed: true })
            return;
        var originPin = PinTo(origin) with { Paths = service.Paths };
        // Services that share written data with this one come before those that only read the same paths.
        var samePathRecords = RecordsWithSamePaths(service)
            .OrderBy(record => !HostPathPins.ShareData(originPin, record.Pin!)).ToList();
        var withOwnData = NodesWithDataOf(service).Select(PinTo);
        var withSamePaths = samePathRecords.Select(record => record.Pin!);
        var ofGroup = group.Select(other => _records.GetValueOrDefault(other.Key)?.Pin).OfType<HostPathPin>();
        var withGroupData = group.SelectMany(NodesWithDataOf).Select(PinTo);
        var candidates = withOwnData.Concat(withSamePaths).Concat(ofGroup).Concat(withGroupData); // best first
        var pin = candidates.FirstOrDefault(item => MayRunOn(item, service, state)) ?? NewPin(service, group);
        RecordPin(service, pin with { Paths = service.Paths });
        if (!service.Paths.IsEmpty)
            AddWarnings(service, pin, samePathRecords.FindAll(other => HostPathPins.ShareData(originPin, other.Pin!)));
    }

    /// <summary>This deployment's records override stored ones. Skips removed services' unconfirmed pins.</summary>
    private IEnumerable<PlacementRecord> RecordsWithSamePaths(ServicePaths service)
    {
        var stored = HostPathPins.RecordsIn(state, service.Spec.Namespace)
            .Where(record => record.Pin!.IsConfirmed || state.ServiceNamed(record.DisplayName) is not null);
        return _records.Values.UnionBy(stored, record => record.Key)
            .Where(record => record.Key != service.Key && record.Pin!.Paths.Any(service.Overlaps));
    }

    private void AddWarnings(ServicePaths service, HostPathPin pin, List<PlacementRecord> sharingData)
    {
        var (name, source) = (service.Spec.Name, service.Paths[0].Source);
        if (sharingData.Find(record => record.Pin!.NodeId != pin.NodeId) is { } peer)
            Warnings.Add($"{name} and {peer.DisplayName} mount the same path, but constraints or volumes keep them on "
                + $"nodes {pin.Hostname} and {peer.Pin!.Hostname}: they will not see each other's files");
        foreach (var nodes in service.NodesWithContent.Where(nodes => !nodes.Contains(pin.Hostname)))
            Warnings.Add($"{name} starts on node {pin.Hostname}, but {nodes.Key} has content only on "
                + $"{string.Join(", ", nodes)}. To use that data, run: swarmnet volume reset --node {nodes.First()} "
                + $"{ShellWords.Quote(nodes.Key)}{Namespaces.Flag(service.Spec.Namespace)}");
        if (AutoscaleOptions.MaxConcurrency(service.Spec) > 1 && state.Nodes.Count > 1)
            Warnings.Add($"all replicas of {name} run on the node that has {source}. If every node has it, set "
                + $"{ServiceOptions.VolumeFailover.Label}: \"true\" under deploy.labels");
    }

    private HostPathPin NewPin(ServicePaths service, List<ServicePaths> group)
    {
        var nodes = EligibleNodesOriginFirst(group) is { Count: > 0 } forGroup
            ? forGroup
            : EligibleNodesOriginFirst([service]);
        if (nodes.Count == 0)
            return PinTo(origin);
        // Relative paths are expected on the origin node. If all paths are absolute (their Name is empty), prefer the
        // nodes where they have content, then the nodes with the fewest tasks.
        if (group.SelectMany(item => item.Paths).All(path => path.Name.Length == 0))
            nodes = [.. nodes.Where(node => node.IsSchedulable).DefaultIfEmpty(nodes[0]).OrderBy(Rank)];
        else if (isLocal && nodes[0].Id == origin.Id)
            return PinTo(origin); // the folder is known to be there, so there are no alternatives to try
        return PinTo(nodes[0]) with { Alternatives = [.. nodes.Skip(1).Take(MaxAlternatives).Select(n => n.Id)] };

        (int, int) Rank(Node node) => (
            -group.SelectMany(item => item.NodesWithContent).Count(nodes => nodes.Contains(node.Description.Hostname)),
            state.TasksOn(node.Id).Values.Count(task => task.Desired <= TaskState.Complete));
    }

    private List<Node> EligibleNodesOriginFirst(List<ServicePaths> services) =>
    [
        .. state.Nodes.Values
            .Where(node => node.IsSchedulable || (isLocal && node.Id == origin.Id))
            .Where(node => services.TrueForAll(service => NodeEligibility.RejectionOf(node, service.Spec) is null))
            .OrderBy(node => node.Id != origin.Id),
    ];

    private IEnumerable<Node> NodesWithDataOf(ServicePaths service) => service.LocalVolumeNames
        .SelectMany(name => state.Volumes.StartingWith($"{name}/")).Where(pair => pair.Value.IsBound)
        .Select(pair => state.Node(pair.Value.NodeId)).OfType<Node>().Concat(UnpinnedDataNodesOf(service.Spec));

    /// <summary>The nodes where tasks of this service name have written to unpinned host paths.</summary>
    private IEnumerable<Node> UnpinnedDataNodesOf(ServiceSpec spec)
    {
        var writes = HostPathPins.HostPathsOf(state.ServiceNamed(spec.Name)?.Spec ?? spec)
            .Any(path => path.IsWritable && MountSources.MayContainData(path.Source));
        return writes && PlacementRecords.RecordOf(state, spec, now) is { Pin: not { IsConfirmed: true } } record
            ? record.Nodes.Distinct().Select(id => state.Node(new NodeId(id))).OfType<Node>()
            : [];
    }

    private static HostPathPin PinTo(Node node) => new() { NodeId = node.Id, Hostname = node.Description.Hostname };

    private void RecordPin(ServicePaths service, HostPathPin pin) =>
        _records[service.Key] = PlacementRecords.RecordOf(state, service.Spec, now) with { Pin = pin };
}
