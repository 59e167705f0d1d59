using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Volumes;

/// <summary>Pins the services of one deployment to the nodes that have the files of their relative bind mounts, like a
/// required node affinity. For each service, the first matching rule applies:
/// 1. It keeps its stored pin, if that pin is still valid.
/// 2. It stays unpinned, if it has already run without a pin.
/// 3. It is pinned to the node of its data or of a related service, or else to a newly chosen node.</summary>
/// <remarks>Services that share paths, volumes or a network stack form a group. A member without paths is pinned only
/// so that it starts on its group's node. A pin is unconfirmed until a task runs there or a user picks the node. A
/// <see cref="PlacementRecord"/> stores a service's pin and the nodes where it last ran. Pure; single use.</remarks>
/// <param name="state">the view of the stack's namespace</param>
/// <param name="origin">the node that has the Compose project's folder, or is most likely to have it</param>
/// <param name="isLocal">the client runs on that node, so the folder is known to be there</param>
public sealed class HostPathPinner(StateSnapshot state, Node origin, bool isLocal, DateTimeOffset now)
{
    private const int MaxAlternatives = 20; // the nodes to try next if a path is missing on the chosen one
    private const int MaxFormerPaths = 50; // a pin keeps paths that are no longer mounted, for rollbacks

    private readonly SortedDictionary<string, PlacementRecord> _newRecords = new(StringComparer.Ordinal);
    private readonly List<ServiceSpec> _specs = []; // of the services that have got a new pin

    public List<string> Warnings { get; } = [];

    public IEnumerable<PlacementRecord> Records => _newRecords.Values;

    /// <summary>Copies an existing pin to a new service that mounts the pinned path by its absolute name.</summary>
    public static IEnumerable<Change> Inherit(StateSnapshot state, ServiceSpec spec, DateTimeOffset now)
    {
        if (state.Placements.IsEmpty || !HostPathPins.HostPathsOf(spec).Any() || HasPinForMountedPath(state, spec))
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
        // A service with failover may start on any node, without its data, so it needs no pin.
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

    /// <summary>Whether the service's stored pin includes a path that this spec mounts.</summary>
    private static bool HasPinForMountedPath(StateSnapshot state, ServiceSpec spec) =>
        HostPathPins.Of(state, spec) is not null;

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
        if (NodesWithUnpinnedData(service.Spec).Skip(1).Any())
            return true; // its data is already on several nodes
        if (state.ServiceNamed(service.Spec.Name)?.Spec is not { } stored)
            return false;
        if (service.Paths.IsEmpty)
            return true; // a pin without paths only affects the first start
        var wasUnpinned = !ServiceOptions.VolumeFailover.Of(stored) && !HasPinForMountedPath(state, stored);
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
        var (sharingWrites, sharingReads) = OtherServicesOnSamePaths(service);
        var candidatesBestFirst = PinsToDataOf(service)
            .Concat(sharingWrites.Concat(sharingReads).Select(other => other.Pin!))
            .Concat(group.Select(member => _newRecords.GetValueOrDefault(member.Key)?.Pin).OfType<HostPathPin>())
            .Concat(group.SelectMany(PinsToDataOf));
        var pin = candidatesBestFirst.FirstOrDefault(item => MayRunOn(item, service, state)) ?? NewPin(service, group);
        RecordPin(service, pin with { Paths = service.Paths });
        if (!service.Paths.IsEmpty)
            AddWarnings(service, pin, sharingWrites);
    }

    /// <summary>Finds the other services that are pinned for one of this service's paths, split by whether either
    /// service writes to the common path. Skips the unconfirmed pins of removed services.</summary>
    private (List<PlacementRecord> SharingWrites, IEnumerable<PlacementRecord> SharingReads) OtherServicesOnSamePaths(
        ServicePaths service)
    {
        var stored = HostPathPins.RecordsIn(state, service.Spec.Namespace)
            .Where(record => record.Pin!.IsConfirmed || state.ServiceNamed(record.DisplayName) is not null);
        var byEitherWrites = _newRecords.Values.UnionBy(stored, record => record.Key) // this deployment's records win
            .Where(record => record.Key != service.Key && record.Pin!.Paths.Any(service.Overlaps))
            .ToLookup(record => EitherWritesCommonPath(service, record.Pin!));
        return (byEitherWrites[true].ToList(), byEitherWrites[false]);
    }

    private static bool EitherWritesCommonPath(ServicePaths service, HostPathPin other) =>
        HostPathPins.ShareData(other with { Paths = service.Paths }, other);

    private void AddWarnings(ServicePaths service, HostPathPin pin, List<PlacementRecord> sharingWrites)
    {
        var (name, source) = (service.Spec.Name, service.Paths[0].Source);
        if (sharingWrites.Find(record => record.Pin!.NodeId != pin.NodeId) is { } other)
            Warnings.Add($"{name} and {other.DisplayName} mount the same path, but constraints or volumes keep them on "
                + $"nodes {pin.Hostname} and {other.Pin!.Hostname}: they will not see each other's files");
        // NodesWithContent comes from a search of the nodes' disks. It lists, by path, the hosts that have files there.
        foreach (var hosts in service.NodesWithContent.Where(hosts => !hosts.Contains(pin.Hostname)))
            Warnings.Add($"{name} starts on node {pin.Hostname}, but {hosts.Key} has content only on "
                + $"{string.Join(", ", hosts)}. To use that data, run: swarmnet volume reset --node {hosts.First()} "
                + $"{ShellWords.Quote(hosts.Key)}{Namespaces.Flag(service.Spec.Namespace)}");
        if (state.Nodes.Count > 1 && _specs.Find(peer => IsPeerOn(pin, peer, service.Spec)) is { } member)
            Warnings.Add($"{name} and {member.Name} both run on node {pin.Hostname}, which has {source}, so they fail "
                + "together. To spread them, use a config instead");
        _specs.Add(service.Spec);
        if (AutoscaleOptions.MaxConcurrency(service.Spec) > 1 && state.Nodes.Count > 1)
            Warnings.Add($"all replicas of {name} run on the node that has {source}. If every node has it, set "
                + $"{ServiceOptions.VolumeFailover.Label}: \"true\" under deploy.labels");
    }

    /// <summary>The same image with separate volumes at one path suggests members of one cluster.</summary>
    private bool IsPeerOn(HostPathPin pin, ServiceSpec peer, ServiceSpec spec)
    {
        var (one, other) = (peer.Template.Container, spec.Template.Container);
        return _newRecords[HostPathPins.KeyOf(peer)].Pin?.NodeId == pin.NodeId && one.Image == other.Image
            && one.Mounts.Where(VolumeMounts.IsLocal)
                .Any(own => other.Mounts.Any(mount => mount.Target == own.Target && mount.Source != own.Source));
    }

    private HostPathPin NewPin(ServicePaths service, List<ServicePaths> group)
    {
        var nodes = EligibleNodesOriginFirst(group) is { Count: > 0 } forGroup
            ? forGroup
            : EligibleNodesOriginFirst([service]);
        if (nodes.Count == 0)
            return PinTo(origin);
        // Relative paths are expected on the origin node. If all paths are absolute (their Name is empty), prefer the
        // nodes that have files at those paths, and then the nodes with the fewest tasks.
        if (group.SelectMany(item => item.Paths).All(path => path.Name.Length == 0))
            nodes = [.. nodes.Where(node => node.IsSchedulable).DefaultIfEmpty(nodes[0]).OrderBy(Rank)];
        else if (isLocal && nodes[0].Id == origin.Id)
            return PinTo(origin); // the folder is known to be there, so there are no alternatives to try
        return PinTo(nodes[0]) with { Alternatives = [.. nodes.Skip(1).Take(MaxAlternatives).Select(n => n.Id)] };

        (int, int) Rank(Node node) => (
            -group.SelectMany(item => item.NodesWithContent).Count(hosts => hosts.Contains(node.Description.Hostname)),
            state.TasksOn(node.Id).Values.Count(task => task.Desired <= TaskState.Complete));
    }

    private List<Node> EligibleNodesOriginFirst(List<ServicePaths> services) =>
    [
        .. state.Nodes.Values
            .Where(node => node.IsSchedulable || (isLocal && node.Id == origin.Id))
            .Where(node => services.TrueForAll(service => NodeEligibility.RejectionOf(node, service.Spec) is null))
            .OrderBy(node => node.Id != origin.Id),
    ];

    /// <summary>Candidate pins: the nodes that have the service's volumes, or its data from unpinned runs.</summary>
    private IEnumerable<HostPathPin> PinsToDataOf(ServicePaths service) => service.LocalVolumeNames
        .SelectMany(name => state.Volumes.StartingWith($"{name}/")).Where(pair => pair.Value.IsBound) // node-local
        .Select(pair => state.Node(pair.Value.NodeId)).OfType<Node>()
        .Concat(NodesWithUnpinnedData(service.Spec)).Select(PinTo);

    /// <summary>The nodes where the service last ran with a writable host path, but without a confirmed pin.</summary>
    private IEnumerable<Node> NodesWithUnpinnedData(ServiceSpec spec)
    {
        var writes = HostPathPins.HostPathsOf(state.ServiceNamed(spec.Name)?.Spec ?? spec)
            .Any(path => path.IsWritable && MountSources.MayContainData(path.Source));
        if (!writes)
            return [];
        var history = PlacementRecords.RecordOf(state, spec, now);
        var lastRanOn = history.Nodes.Distinct().Select(id => state.Node(new NodeId(id))).OfType<Node>();
        return history.Pin is { IsConfirmed: true } ? [] : lastRanOn;
    }

    private static HostPathPin PinTo(Node node) => new() { NodeId = node.Id, Hostname = node.Description.Hostname };

    private void RecordPin(ServicePaths service, HostPathPin pin) =>
        _newRecords[service.Key] = PlacementRecords.RecordOf(state, service.Spec, now) with { Pin = pin };
}
