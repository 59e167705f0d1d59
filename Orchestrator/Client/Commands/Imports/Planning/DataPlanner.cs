namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Plans an import from Docker Swarm (<c>Old</c>) to swarmnet (<c>New</c>) so that each replica (slot) stays
/// on the node that has its data. A service that has left Swarm is imported, and is not checked again.</summary>
/// <remarks>A "Swarm node" is a node id in Docker Swarm. A "host" is a host name in swarmnet.</remarks>
internal sealed class DataPlanner
{
    private readonly ImportState _state;

    /// <summary>For each slot from 1, the Swarm node with its data, or "" if unknown. It is first filled from the
    /// service's tasks. Each volume then fills the gaps with its own node, in the order of the volume names.</summary>
    private readonly Dictionary<OldService, string[]> _slotNodes;

    public DataPlanner(ImportState state, IReadOnlyList<OldService> services)
    {
        _state = state;
        _slotNodes = services.ToDictionary(service => service, service => SlotNodes.Of(state, service, Findings));
        var stillInSwarm = services.Where(service => !service.HasLeftSwarm).ToList();
        var usesByVolume =
            from service in stillInSwarm
            from slot in service.Slots
            from storage in TaskStorage.Of(service, slot, state.New)
            where storage.Kind == StorageKind.Local
            group new VolumeUse(service, slot, _slotNodes[service]) by storage.Name;
        foreach (var uses in usesByVolume.OrderBy(uses => uses.Key, StringComparer.Ordinal))
            if (new VolumePlanner(state, uses.Key, Findings).Plan([.. uses.Distinct()]) is { } binding)
                Bindings.Add(binding);
        stillInSwarm.ForEach(CheckService);
    }

    public List<VolumeBinding> Bindings { get; } = [];

    public List<ImportFinding> Findings { get; } = [];

    public ImmutableArray<string> SlotNodesOf(OldService service) => [.. _slotNodes[service]];

    public IReadOnlyList<string> HostsOf(OldService service) =>
        [.. _slotNodes[service].Select(_state.HostOf).OfType<string>().Distinct().Order(StringComparer.Ordinal)];

    /// <summary>swarmnet pins tasks to the node of a bound volume. Only a placement constraint keeps them with a host
    /// path, or with a volume that has the same name on several nodes.</summary>
    public bool NeedsConstraint(OldService service) => TaskStorage.Of(service, _state.New).Any(storage => storage switch
    {
        { Kind: StorageKind.HostPath } => HostsOf(service).Count > 0,
        { Kind: StorageKind.Local, IsPerSlot: false } => HostsOf(service).Count > 1,
        _ => false,
    });

    private void CheckService(OldService service)
    {
        var storages = TaskStorage.Of(service, _state.New).DistinctBy(storage => storage.Mount).ToList();
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.UnknownName))
            Findings.Block(service.Subject, $"the mount source {storage.Mount.Source} may get another value in swarmnet"
                + ", where ids differ: use a fixed name, or one with .Service.Name, .Task.Slot or .Node.Hostname");
        if (!storages.Exists(storage => storage.IsOnHost))
            return;
        var runningNodes = _state.Old.RunningOf(service).Select(task => task.NodeId!);
        foreach (var swarmNode in _slotNodes[service].Concat(runningNodes).Where(id => id.Length > 0).Distinct())
            if (NodeProblem(service, swarmNode, storages.Exists(storage => storage.IsPerHostname)) is { } problem)
                Findings.Block(service.Subject, problem);
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.HostPath && !service.IsGlobal))
            if (storage.IsPerSlot && HostsOf(service).Count > 1)
                Findings.Block(service.Subject, $"each slot has its own {storage.Mount.Source}, on different nodes, "
                    + "and swarmnet keeps slots only with named local volumes");
            else if (HostsOf(service).Count == 0)
                Findings.Warn(ImportRisks.Placement, service.Subject,
                    $"it writes to {storage.Name} on its host, and no task shows which host that is");
    }

    /// <returns>why swarmnet might not find the service's data on that node; null if it will</returns>
    private string? NodeProblem(OldService service, string swarmNode, bool mountsByHostname)
    {
        var (nameInSwarm, host) = (_state.Old.NodeName(swarmNode), _state.HostOf(swarmNode));
        if (host is null)
            return $"its data is on {nameInSwarm}, which is not a swarmnet node: join that host";
        if (!_state.IsReachable(swarmNode))
            return $"its data is on {nameInSwarm}, which swarmnet cannot reach through Docker: see swarmnet node ls";
        if (_state.Old.RunningOf(service).Any(task => task.NodeId == swarmNode && LacksContainer(task)))
            return $"swarmnet's node {host} does not have its container, so it may be "
                + "another host with the same name, or the task has just ended";
        if (mountsByHostname && host != nameInSwarm)
            return $"a mount uses the host name, and {nameInSwarm} is {host} in swarmnet";
        return null;
    }

    private bool LacksContainer(TaskDto task) => task.Status.State == "running"
        && _state.New.Engines.Containers.All(container => container.Id != task.Status.ContainerStatus?.ContainerId);
}
