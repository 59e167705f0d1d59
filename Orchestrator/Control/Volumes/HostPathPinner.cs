using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Volumes;

/// <summary>Pins the services of one deployment to the nodes that have the files of their relative bind mounts, like a
/// required node affinity. Services that share paths, volumes or a network stack form a group. A member without paths
/// is pinned only so that it starts on its group's node. For each service, the first matching rule applies:
/// 1. It keeps its stored pin, if that pin is still valid.
/// 2. It stays unpinned, if it has already run without a pin.
/// 3. It gets the first eligible node that has its own data or its group's, or else a newly chosen node.
/// A pin is unconfirmed until a task runs there or a user picks the node. Pure; one instance per decision.</summary>
/// <param name="state">the view of the stack's namespace</param>
/// <param name="origin">the node that has the Compose project's folder, or is most likely to have it</param>
/// <param name="isLocal">the client runs on that node, so the folder is known to be there</param>
public sealed class HostPathPinner(StateSnapshot state, Node origin, bool isLocal, DateTimeOffset now)
{
    private const int MaxAlternatives = 20; // the nodes to try next if a path is missing on the chosen one
    private const int MaxFormerPaths = 50; // a pin keeps paths that are no longer mounted, for rollbacks

    private readonly SortedDictionary<string, PlacementRecord> _newRecords = new(StringComparer.Ordinal);

    public List<string> Warnings { get; } = [];

    public IEnumerable<PlacementRecord> Records => _newRecords.Values;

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
        var unpinnable = withoutFailover.Where(service => service.NeedsSeveralNodes && !service.Paths.IsEmpty);
        foreach (var service in unpinnable.Where(item => state.Nodes.Count > 1 && IsNew(item)))
            Warnings.Add($"{service.Spec.Name} runs on several nodes, so {service.Paths[0].Source} is bound to none: "
                + "each node needs its own copy. For a file, use a config instead");
        foreach (var group in ServicePaths.Groups(withoutFailover.Where(service => !service.NeedsSeveralNodes)))
        {
            var unpinned = group.Where(service => !TryKeepPin(service) && !StaysUnpinned(service)).ToList();
            // Services with the fewest eligible nodes choose first, and the others join them.
            foreach (var service in unpinned.OrderBy(item => item.Paths.IsEmpty)
                .ThenBy(item => EligibleNodesOriginFirst([item]).Count))
                ChoosePin(service, group);
        }
        return PlacementRecords.Changes(state, _newRecords.Values, now);
    }

    private bool IsNew(ServicePaths service) => state.ServiceNamed(service.Spec.Name) is null;

    /// <summary>Whether the pin's node suits the service. True for a removed node: the service then waits.</summary>
    private static bool MayRunOn(HostPathPin pin, ServicePaths service, StateSnapshot state) =>
        state.Node(pin.NodeId) is not { } node || NodeEligibility.Allows(node, service.Spec);

    private bool TryKeepPin(ServicePaths service)
    {
        if (service.Paths.IsEmpty || HostPathPins.StoredFor(state, service.Spec) is not { Paths.IsEmpty: false } pin)
            return false;
        var exists = !IsNew(service);
        // A path's Name is relative to the project folder, so it also matches in another checkout.
        var hasSamePath = pin.Paths.Any(old => service.Overlaps(old) || service.Paths.Any(p => p.Name == old.Name));
        // A confirmed pin also applies to a recreated service with the same paths. An unconfirmed pin is kept only if
        // the service exists and its spec still allows the node.
        var isKept = pin.IsConfirmed ? exists || hasSamePath : exists && MayRunOn(pin, service, state);
        if (!isKept)
            return false;
        var formerPaths = pin.Paths.ExceptBy(service.Paths.Select(path => path.Source), path => path.Source);
        RecordPin(service, pin with { Paths = [.. service.Paths, .. formerPaths.Take(MaxFormerPaths)] });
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
            return true; // a pin without paths only affects the first start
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
        var ownPaths = PinTo(origin) with { Paths = service.Paths }; // ShareData compares only paths, not nodes
        var peers = RecordsWithSamePaths(service).ToLookup(peer => HostPathPins.ShareData(ownPaths, peer.Pin!));
        var (peersSharingWrites, readOnlyPeers) = (peers[true].ToList(), peers[false]);
        var ownDataPins = RecordedDataNodesOf(service).Select(PinTo);
        var peerPins = peersSharingWrites.Concat(readOnlyPeers).Select(peer => peer.Pin!);
        var groupPins = group.Select(member => _newRecords.GetValueOrDefault(member.Key)?.Pin).OfType<HostPathPin>();
        var groupDataPins = group.SelectMany(RecordedDataNodesOf).Select(PinTo);
        var candidates = ownDataPins.Concat(peerPins).Concat(groupPins).Concat(groupDataPins); // best first
        var pin = candidates.FirstOrDefault(item => MayRunOn(item, service, state)) ?? NewPin(service, group);
        RecordPin(service, pin with { Paths = service.Paths });
        if (!service.Paths.IsEmpty)
            AddWarnings(service, pin, peersSharingWrites);
    }

    /// <summary>The other services that pin overlapping paths. Skips removed services' unconfirmed pins.</summary>
    private IEnumerable<PlacementRecord> RecordsWithSamePaths(ServicePaths service)
    {
        var stored = HostPathPins.RecordsIn(state, service.Spec.Namespace)
            .Where(record => record.Pin!.IsConfirmed || state.ServiceNamed(record.DisplayName) is not null);
        return _newRecords.Values.UnionBy(stored, record => record.Key) // this deployment's records win
            .Where(record => record.Key != service.Key && record.Pin!.Paths.Any(service.Overlaps));
    }

    private void AddWarnings(ServicePaths service, HostPathPin pin, List<PlacementRecord> peersSharingWrites)
    {
        var (name, source) = (service.Spec.Name, service.Paths[0].Source);
        if (peersSharingWrites.Find(record => record.Pin!.NodeId != pin.NodeId) is { } peer)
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
        // nodes where a disk search found files at them, then the nodes with the fewest tasks.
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

    private IEnumerable<Node> RecordedDataNodesOf(ServicePaths service) => service.LocalVolumeNames
        .SelectMany(name => state.Volumes.StartingWith($"{name}/")).Where(pair => pair.Value.IsBound)
        .Select(pair => state.Node(pair.Value.NodeId)).OfType<Node>().Concat(UnpinnedDataNodesOf(service.Spec));

    /// <summary>The nodes where tasks of this service name have written to unpinned host paths.</summary>
    private IEnumerable<Node> UnpinnedDataNodesOf(ServiceSpec spec)
    {
        var writes = HostPathPins.HostPathsOf(state.ServiceNamed(spec.Name)?.Spec ?? spec)
            .Any(path => path.IsWritable && MountSources.MayContainData(path.Source));
        return writes && PlacementRecords.RecordOf(state, spec, now) is { Pin: not { IsConfirmed: true } } record
            ? record.Nodes.Distinct().Select(id => state.Node(new NodeId(id))).OfType<Node>() // where they last ran
            : [];
    }

    private static HostPathPin PinTo(Node node) => new() { NodeId = node.Id, Hostname = node.Description.Hostname };

    private void RecordPin(ServicePaths service, HostPathPin pin) =>
        _newRecords[service.Key] = PlacementRecords.RecordOf(state, service.Spec, now) with { Pin = pin };
}
