using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>Chooses the node for a new pin, which keeps a service with the files of its bind mounts (paths). It takes
/// the first of these nodes that the service's constraints allow:
/// 1. A node that has the service's own data.
/// 2. The node of another service that mounts one of its paths, preferably one that shares writes with it.
/// 3. The node of another member of its group, or of a member's data. Members share paths, volumes or a network stack.
/// 4. The node that most likely has the files.</summary>
/// <param name="origin">the node that has the Compose project's folder, or is most likely to have it</param>
/// <param name="isLocal">the client runs on that node, so the folder is known to be there</param>
/// <param name="newRecords">the pins that this deployment has decided so far, by service</param>
internal sealed class PinChooser(
    StateSnapshot state, Node origin, bool isLocal, SortedDictionary<string, PlacementRecord> newRecords)
{
    private const int MaxAlternatives = 20; // the nodes to try next if a path is missing on the chosen one

    /// <summary>Whether the pin's node suits the service. True for a removed node: the service then waits.</summary>
    public static bool MayRunOn(StateSnapshot state, HostPathPin pin, ServicePaths service) =>
        state.Node(pin.NodeId) is not { } node || NodeEligibility.Allows(node, service.Spec);

    public HostPathPin Choose(ServicePaths service, List<ServicePaths> group)
    {
        var ofSamePaths = OthersOnSamePaths(service).Select(other => other.Pin!)
            .OrderByDescending(pin => HostPathPins.ShareData(service.Paths, pin.Paths));
        var ofMembers = group.Select(member => newRecords.GetValueOrDefault(member.Key)?.Pin).OfType<HostPathPin>();
        return PinsToDataOf(service).Concat(ofSamePaths).Concat(ofMembers).Concat(group.SelectMany(PinsToDataOf))
            .FirstOrDefault(pin => MayRunOn(state, pin, service)) ?? GuessNode(service, group);
    }

    public int CountEligibleNodes(ServicePaths service) => EligibleNodesOriginFirst([service]).Count;

    /// <summary>The other services that are pinned for one of this service's paths. A removed service counts only if
    /// its pin is confirmed, which means that a task has run there or a user has chosen the node.</summary>
    public IEnumerable<PlacementRecord> OthersOnSamePaths(ServicePaths service)
    {
        var stored = HostPathPins.RecordsIn(state, service.Spec.Namespace)
            .Where(record => record.Pin!.IsConfirmed || state.ServiceNamed(record.DisplayName) is not null);
        return newRecords.Values.UnionBy(stored, record => record.Key) // this deployment's records win
            .Where(record => record.Key != service.Key && record.Pin?.Paths.Any(service.Overlaps) == true);
    }

    /// <summary>The nodes where the service last ran with a writable host path, but without a confirmed pin.</summary>
    public IEnumerable<Node> NodesWithUnpinnedData(ServicePaths service)
    {
        var spec = service.Spec;
        var writes = HostPathPins.HostPathsOf(state.ServiceNamed(spec.Name)?.Spec ?? spec)
            .Any(path => path.IsWritable && MountSources.MayContainData(path.Source));
        var record = state.Placements.GetValueOrDefault(HostPathPins.KeyOf(spec));
        if (!writes || record is null or { Pin.IsConfirmed: true })
            return [];
        var hasOneWriter = service.AbsolutePaths.Any() && AutoscaleOptions.MaxConcurrency(spec) <= 1;
        return (hasOneWriter ? record.Nodes.Take(1) : record.Nodes).Distinct()
            .Select(id => state.Node(new NodeId(id))).OfType<Node>();
    }

    private static HostPathPin PinTo(Node node) => new() { NodeId = node.Id, Hostname = node.Description.Hostname };

    private IEnumerable<HostPathPin> PinsToDataOf(ServicePaths service)
    {
        var volumeNodes = service.LocalVolumeNames.SelectMany(state.CopiesOf)
            .Where(copy => copy.IsBound) // all tasks that mount this volume must run on its node
            .Select(copy => state.Node(copy.NodeId)).OfType<Node>();
        return volumeNodes.Concat(NodesWithUnpinnedData(service)).Select(PinTo);
    }

    private HostPathPin GuessNode(ServicePaths service, List<ServicePaths> group)
    {
        if (UnavailableNodeWithContent(service) is { } withContent)
            return PinTo(withContent);
        var nodes = EligibleNodesOriginFirst(group);
        if (nodes.Count == 0)
            nodes = EligibleNodesOriginFirst([service]);
        if (nodes.Count == 0)
            return PinTo(origin);
        // Only a relative path has a Name. It is in the project folder, and so is expected on the origin node.
        var hasRelativePath = group.SelectMany(member => member.Paths).Any(path => path.Name.Length > 0);
        if (hasRelativePath && isLocal && nodes[0].Id == origin.Id)
            return PinTo(origin); // the folder is known to be there, so there are no alternatives to try
        if (!hasRelativePath)
            nodes = BestForAbsolutePaths(nodes, group);
        return PinTo(nodes[0]) with { Alternatives = [.. nodes.Skip(1).Take(MaxAlternatives).Select(n => n.Id)] };
    }

    /// <summary>If only drained or paused nodes have the data, the service waits instead of starting empty.</summary>
    private Node? UnavailableNodeWithContent(ServicePaths service)
    {
        var nodes = state.Nodes.Values.Where(node => NodeEligibility.Allows(node, service.Spec)
            && service.AbsolutePaths.Any(path => path.IsWritable && service.Facts[path.Source].HasContentOn(node)))
            .ToList();
        return nodes.Exists(node => node.IsSchedulable) ? null : nodes.FirstOrDefault();
    }

    /// <summary>Prefers content at the most paths, then existing folders, and then a node on which another service uses
    /// them. The scheduler chooses among the nodes that are equal in these.</summary>
    private List<Node> BestForAbsolutePaths(List<Node> nodes, List<ServicePaths> group)
    {
        var facts = group.SelectMany(member => member.Facts.Values).ToList();
        var inUse = state.Services.Values.Where(other => other.Spec.Template.HasMounts() && !other.Spec.Mode.IsGlobal)
            .Where(other => HostPathPins.HostPathsOf(other.Spec).Any(path => group.Exists(one => one.Overlaps(path))))
            .SelectMany(other => state.ActiveTasksOf(other.Id)).Select(task => task.NodeId).ToHashSet();
        return nodes.GroupBy(node => (
                Content: facts.Count(path => path.HasContentOn(node)),
                Folders: (2 * facts.Count(path => path.ExistsOn(node))) + (inUse.Contains(node.Id) ? 1 : 0)))
            .MaxBy(equal => equal.Key)!
            .OrderBy(node => state.TasksOn(node.Id).Values.Count(task => task.IsDesiredToRun())).ToList();
    }

    private List<Node> EligibleNodesOriginFirst(List<ServicePaths> services) => state.Nodes.Values
        .Where(node => node.IsSchedulable || (isLocal && node.Id == origin.Id))
        .Where(node => services.TrueForAll(service => NodeEligibility.RejectionOf(node, service.Spec) is null))
        .OrderBy(node => node.Id != origin.Id).ToList();
}
