using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>
/// Chooses the node for <c>docker run</c>. The container's links, networks, image, volumes and bind mounts each limit
/// the nodes (a requirement), and the scheduler chooses among those that meet all requirements. Pure.
/// </summary>
/// <param name="inventories">the containers, image, volumes and networks of each engine that responded</param>
/// <param name="unreachable">the error of each engine that did not respond</param>
/// <param name="self">the manager that received the request</param>
internal sealed class ContainerPlanner(
    ContainerRequest request, IReadOnlyDictionary<NodeId, NodeInventory> inventories,
    IReadOnlyDictionary<NodeId, string> unreachable, NodeId? self)
{
    /// <summary>Labels that identify the container that is being replaced, the predecessor. Compose stops that
    /// container only after it has created the replacement.</summary>
    private static readonly string[] ComposeIdentity =
        ["com.docker.compose.project", "com.docker.compose.service", "com.docker.compose.container-number"];

    /// <returns>the record that reserves the container's name and resources</returns>
    /// <exception cref="ApiException">never a 404, which clients take for a missing image</exception>
    public StandaloneContainer Plan(StateSnapshot state, string id, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        RequireFreeName(state);
        var predecessor = PredecessorOf(state);
        var requirements = RequirementsOf(state, predecessor);
        var spec = request.Spec with { Template = request.Spec.Template with { Networks = [.. Attachments(state)] } };
        // Testcontainers connects to published ports on the host of its Docker socket.
        var preferred = spec.Template.Container.Labels.ContainsKey("org.testcontainers") ? self : predecessor?.NodeId;
        var withoutPredecessor = // its resources and ports are available to its replacement
            predecessor is null ? state : StateStore.After(state, Transaction.Of(Change.Delete(predecessor)), out _)!;
        var placement = ContainerPlacement.Choose(
            withoutPredecessor, spec, node => RejectionOf(node, requirements), preferred, id, usage);
        var chosen = placement.Node?.Id ?? throw NoNode(placement.Rejections);
        return new StandaloneContainer
        {
            Id = id,
            Meta = ObjectMeta.New(now),
            NodeId = chosen,
            Name = request.Name,
            Image = request.Image,
            Labels = spec.Template.Container.Labels,
            Reservations = spec.Template.Resources!.Reservations!,
            Ports = spec.Endpoint!.Ports,
            Volumes = [.. request.Volumes.Select(name => CurrentCopies.On(state, chosen, name).EngineName)],
            IsActive = true,
        };
    }

    /// <summary>Stores the container, and also writes one shared record, so that concurrent plans conflict.</summary>
    public static Change[] Reserve(StateSnapshot state, StandaloneContainer planned) =>
    [
        Change.Create(planned),
        state.All(StoredKinds.StandaloneSequences).Values.FirstOrDefault() is { } sequence
            ? Change.Update(sequence)
            : Change.Create(new StandaloneSequence { Meta = planned.Meta }),
    ];

    private IEnumerable<NetworkAttachment> Attachments(StateSnapshot state) => request.Networks
        .Select(name => NetworkIds.InCluster(state, name)).OfType<SwarmNetwork>().Distinct()
        .Select(network => new NetworkAttachment { Network = network.Key });

    private static ApiException NoNode(ImmutableArray<string> rejections)
    {
        const int Shown = 10;
        var more = rejections.Length > Shown ? $"; and {rejections.Length - Shown} more nodes" : "";
        return ApiException.Conflict(
            $"no suitable node ({string.Join("; ", rejections.Take(Shown))}{more})", ErrorCodes.NoSuitableNode);
    }

    /// <summary>The order matters: a volume's copy is chosen among the nodes that meet the earlier ones.</summary>
    private List<Requirement> RequirementsOf(StateSnapshot state, StandaloneContainer? predecessor)
    {
        List<Requirement> requirements =
            [.. request.Dependencies.Select(SameNodeAsContainer),
                .. request.Networks.SelectMany(name => OnNetwork(state, name))];
        if (WithImage(state) is { } image)
            requirements.Add(image);
        foreach (var volume in request.Volumes)
            if (WithVolume(state, volume, predecessor, requirements) is { } requirement)
                requirements.Add(requirement);
        // Bind mounts come last, because this requirement is dropped if it conflicts with another. It keeps the
        // container on the node that has the host paths: any other node would create them as empty directories.
        if (request.MountsHostPaths && (predecessor?.NodeId ?? self) is { } hostId
            && state.Node(hostId) is { Description.RunsContainers: true } host && IsEligible(host, requirements))
            requirements.Add(new Requirement([hostId],
                $"the bind mounts mean paths on {host.Description.Hostname}; a constraint selects another node"));
        return requirements;
    }

    private string? RejectionOf(Node node, List<Requirement> requirements)
    {
        if (!node.Description.RunsContainers)
            return "the node runs tasks as plain processes";
        if (!inventories.ContainsKey(node.Id))
            return unreachable.GetValueOrDefault(node.Id, "the node is not available");
        return requirements.FirstOrDefault(requirement => !requirement.Nodes.Contains(node.Id))?.RejectionOfOtherNodes;
    }

    private void RequireFreeName(StateSnapshot state)
    {
        if (request.Name.Length == 0)
            return;
        var existingId = state.Named(StoredKinds.Standalones, request.Name)?.ContainerId
            ?? inventories.Values.Select(inventory => inventory.Named(request.Name)?.Text("Id"))
                .FirstOrDefault(id => id != null);
        if (existingId is not null)
            throw ContainerRequest.NameConflict(request.Name, existingId);
    }

    private StandaloneContainer? PredecessorOf(StateSnapshot state)
    {
        var labels = request.Spec.Template.Container.Labels;
        return !ComposeIdentity.All(labels.ContainsKey) || IsOneOff(labels) ? null
            : state.Standalones.Values.FirstOrDefault(other => !IsOneOff(other.Labels)
                && ComposeIdentity.All(label => other.Labels.GetValueOrDefault(label) == labels[label]));

        static bool IsOneOff(ImmutableSortedDictionary<string, string> labels) =>
            labels.GetValueOrDefault("com.docker.compose.oneoff") == "True";
    }

    /// <param name="text">a name or id, optionally after <c>NODE/</c></param>
    private Requirement SameNodeAsContainer(string text)
    {
        var name = text[(text.LastIndexOf('/') + 1)..];
        var nodes = NodesWhere(inventory => inventory.Named(name) is not null);
        if (nodes.Count == 0)
            nodes = NodesWhere(inventory => name.Length > 0 && inventory.HasIdPrefix(name));
        return nodes.Count > 0
            ? new Requirement(nodes, $"container {text} is on another node")
            : throw ApiException.Bad($"No such container: {text}{UnreachableNote}");
    }

    private IEnumerable<Requirement> OnNetwork(StateSnapshot state, string name)
    {
        if (NetworkIds.InCluster(state, name) is { } network)
        {
            NetworkIds.RequireAttachable(network);
            return [];
        }
        return NodesWhere(inventory => inventory.Networks.Any(local => local.IsNamed(name))) is { Count: > 0 } nodes
            ? [new Requirement(nodes, $"network {name} is local to another node")]
            : throw ApiException.Bad($"network {name} not found{UnreachableNote}");
    }

    /// <summary>If the image is on no manager and in no registry, requires a worker that already has it.</summary>
    private Requirement? WithImage(StateSnapshot state) =>
        NodesWhere(inventory => inventory.Image is not null) is { Count: > 0 } nodes
        && nodes.All(node => state.Node(node)?.Spec.Role != NodeRole.Manager
            && inventories[node].Image.Texts("RepoDigests").IsEmpty)
            ? new Requirement(nodes, $"image {request.Image} is only on workers; build or load it on a manager")
            : null;

    /// <summary>Requires a node with the volume's data, even one that is down, to avoid an empty volume.</summary>
    /// <returns>null when the volume does not exist yet</returns>
    private Requirement? WithVolume(
        StateSnapshot state, string name, StandaloneContainer? predecessor, List<Requirement> others)
    {
        var current = CurrentCopies.Of(state, name);
        var nodes = NodesWithVolume(state, name, current);
        // Prefer the data of the container being replaced.
        if (predecessor is not null && nodes.Contains(predecessor.NodeId)
            && predecessor.Volumes.Contains(CurrentCopies.On(state, predecessor.NodeId, name).EngineName))
            return OnVolumeNodes(state, name, [predecessor.NodeId], others);
        // Otherwise, if the volume is bound to one node like a local PersistentVolume, use that node.
        if (current is [{ IsBound: true } bound] && MustUseBoundCopy(state.Node(bound.NodeId), nodes, others))
            return OnBoundCopy(state, name, bound);
        return OnVolumeNodes(state, name, nodes, others);
    }

    /// <summary>It is used unless the request excludes its node. If that node was removed from the cluster (null), the
    /// container still requires it, unless another node has the volume.</summary>
    private bool MustUseBoundCopy(Node? owner, HashSet<NodeId> nodesWithVolume, List<Requirement> others) =>
        owner is null ? nodesWithVolume.Count == 1 : IsEligible(owner, others);

    private static Requirement OnBoundCopy(StateSnapshot state, string name, Volume bound)
    {
        var isUp = state.Node(bound.NodeId) is { IsDown: false };
        var advice = isUp ? "" : $" ({VolumeAdvice.Lost(EngineNames.Arguments(name))})";
        return new Requirement([bound.NodeId], $"volume {name} is on {bound.Hostname}{advice}");
    }

    /// <summary>Requires one of the nodes. Throws if several eligible nodes have separate data.</summary>
    private Requirement? OnVolumeNodes(
        StateSnapshot state, string name, HashSet<NodeId> nodes, List<Requirement> others)
    {
        Node[] nodesWithData = [.. nodes.Select(state.Node).OfType<Node>().OrderBy(Hostname, StringComparer.Ordinal)];
        if (nodesWithData.Length == 0)
        {
            RequireVolumeReports(state, name, others);
            return null;
        }
        Node[] eligible = [.. nodesWithData.Where(node => IsEligible(node, others))];
        var isSharedStorage = eligible.All(node => node.Description.Volumes?.Find(name) is { IsLocal: false });
        if (eligible.Length > 1 && !isSharedStorage)
            throw ApiException.Conflict(
                $"volume {name} exists on {string.Join(" and ", eligible.Select(Hostname))}, with separate data: "
                + $"choose one with -e constraint:node=={Hostname(eligible[0])}");
        return new Requirement(nodes, $"volume {name} is on {string.Join(" and ", nodesWithData.Select(Hostname))}");
    }

    /// <summary>Combines the engines' responses, the stored containers, and the last reports of other nodes.</summary>
    /// <param name="current">the copies that hold the volume's current data, if the cluster state knows any</param>
    private HashSet<NodeId> NodesWithVolume(StateSnapshot state, string name, Volume[] current)
    {
        var nodes = NodesWhere(inventory => inventory.Volumes.Contains(name));
        nodes.UnionWith(state.Standalones.Values.Where(other => other.Volumes.Contains(name)).Select(c => c.NodeId));
        nodes.UnionWith(state.Nodes.Values
            .Where(node => !inventories.ContainsKey(node.Id) && node.Description.Volumes?.Find(name) is not null)
            .Select(node => node.Id));
        // Ignore a node's copy of the volume if a restore, move or reset has replaced it.
        if (current.Length > 0)
            nodes.RemoveWhere(node => CurrentCopies.On(state, node, name).Rejection.Length > 0);
        nodes.UnionWith(current.Select(copy => copy.NodeId));
        return nodes;
    }

    /// <summary>Throws if the volume may be on an unreachable node that reports no volumes.</summary>
    private void RequireVolumeReports(StateSnapshot state, string name, List<Requirement> others)
    {
        var eligible = state.Nodes.Values.Where(node => node.Description.RunsContainers && IsEligible(node, others));
        var silent = eligible.FirstOrDefault(node =>
            !inventories.ContainsKey(node.Id) && !node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes));
        if (silent is not null)
            throw ApiException.Conflict($"volume {name} may be on {Hostname(silent)}, which does not report its "
                + $"volumes: upgrade that node, or add -e constraint:node!={Hostname(silent)}");
    }

    private static string Hostname(Node node) => node.Description.Hostname;

    /// <summary>The node meets the constraints and requirements. Its state and free resources are ignored.</summary>
    private bool IsEligible(Node node, List<Requirement> requirements) =>
        ContainerPlacement.MeetsConstraints(node, request.Spec)
        && requirements.All(requirement => requirement.Nodes.Contains(node.Id));

    private string UnreachableNote => unreachable.Count == 0 ? "" : $" ({string.Join("; ", unreachable.Values)})";

    private HashSet<NodeId> NodesWhere(Func<NodeInventory, bool> has) =>
        [.. inventories.Where(inventory => has(inventory.Value)).Select(inventory => inventory.Key)];

    private sealed record Requirement(HashSet<NodeId> Nodes, string RejectionOfOtherNodes);
}
