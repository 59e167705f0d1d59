namespace Orchestrator.Client.Commands.Imports.Planning;

/// <param name="NodeId">in swarmnet</param>
internal sealed record VolumeBinding(string Name, string NodeId, string Host);

/// <summary>Finds the node that has the data of each task, for services that are cut over together.</summary>
internal sealed class DataPlanner
{
    private readonly ImportScene _scene;
    private readonly Dictionary<OldService, string[]> _places = [];

    public DataPlanner(ImportScene scene, IReadOnlyList<OldService> services)
    {
        _scene = scene;
        foreach (var service in services)
            _places[service] = Observe(service);
        var uses =
            from service in services
            from slot in service.Slots
            from storage in TaskStorage.Of(service, slot, scene.New)
            where storage.Kind == StorageKind.Local
            group new VolumeUse(service, slot) by storage.Name;
        foreach (var volume in uses.OrderBy(volume => volume.Key, StringComparer.Ordinal))
            Locate(volume.Key, [.. volume.Distinct()]);
        foreach (var service in services.Where(service => !service.IsHandedOver))
            Check(service);
    }

    public List<VolumeBinding> Bindings { get; } = [];

    public List<ImportFinding> Findings { get; } = [];

    private OldSwarm Old => _scene.Old;

    private NewCluster New => _scene.New;

    /// <inheritdoc cref="CutoverRecord.Places"/>
    public ImmutableArray<string> PlacesOf(OldService service) => [.. _places[service]];

    public IReadOnlyList<string> HostsOf(OldService service) =>
        [.. _places[service].Select(_scene.HostOf).OfType<string>().Distinct().Order(StringComparer.Ordinal)];

    /// <summary>A volume binding alone would not keep its tasks with their data.</summary>
    public bool NeedsConstraint(OldService service) => HostsOf(service).Count > 0
        && TaskStorage.Of(service, New).Any(storage => storage.Kind == StorageKind.HostPath
            || (storage is { Kind: StorageKind.Local, IsPerSlot: false } && HostsOf(service).Count > 1));

    private string[] Observe(OldService service)
    {
        var storages = TaskStorage.Of(service, New).Where(storage => storage.IsOnHost).ToList();
        if (service.IsGlobal || storages.Count == 0)
            return [];
        var places = service.Slots.Select(slot => service.Record?.Places.ElementAtOrDefault(slot - 1) ?? "").ToArray();
        if (service.Record is { Phase: not CutoverPhase.Returning })
            return places;
        var running = Old.RunningOf(service);
        foreach (var task in running.Where(task => task.Slot >= 1 && task.Slot <= places.Length))
            places[task.Slot - 1] = task.NodeId!;
        // Scaling down leaves gaps in Swarm's slots, but both systems number new tasks from 1.
        foreach (var task in running.Where(task => task.Slot > places.Length))
            if (storages.Exists(storage => storage.IsPerSlot))
                Block($"service {service.Name}", $"slot {task.Slot} has its own data, but new tasks get the slots 1 to "
                    + $"{places.Length}: scale the service to {task.Slot} replicas first");
            else if (Array.IndexOf(places, "") is >= 0 and var free)
                places[free] = task.NodeId!;
        if (storages.TrueForAll(storage => storage.Kind == StorageKind.HostPath))
            foreach (var task in Old.Newest(service, task => task.Status.ContainerStatus?.ContainerId.Length > 0))
                if (places.ElementAtOrDefault(task.Slot - 1) == "")
                    places[task.Slot - 1] = task.NodeId ?? "";
        return places;
    }

    private void Locate(string name, List<VolumeUse> all)
    {
        var subject = $"volume {name}";
        var uses = all.FindAll(use => !use.Service.IsHandedOver);
        var placed = uses.FindAll(use => !use.Service.IsGlobal);
        if (uses.Count == 0)
            return;
        var nodes = placed.Select(PlaceOf).Where(node => node.Length > 0).Distinct().ToList();
        if (_scene.VolumeChoices.TryGetValue(name, out var choice))
        {
            if (Old.Nodes.Where(node => NameSearch.NameOf(node) == choice || node.Id == choice)
                .MinBy(node => node.Status.State == "down") is not { } chosen)
                Block(subject, $"--volume names {choice}, which is not a node of the old swarm");
            else if (nodes.Exists(node => node != chosen.Id))
                Block(subject, $"--volume names {choice}, but Swarm uses the copy on {Names(nodes)}");
            else
                nodes = [chosen.Id];
        }
        else if (nodes.Count == 0 && placed.Count > 0)
            nodes = Search(name);
        else if (nodes is [var used] && placed.Find(use => PlaceOf(use).Length == 0) is { } idle
            && New.HostsWith(name).Where(host => host != _scene.HostOf(used)).ToList() is [_, ..] others)
            Block(subject, $"{idle.Service.Name}.{idle.Slot} has no running task, and its data may be the copy on "
                + $"{ImportScene.Join(others)}: start it first, or let it share the copy in use with --volume "
                + $"{name}={Old.NodeName(used)}");
        foreach (var node in nodes.Where(_scene.IsReached))
            if (!New.HostsWith(name).Contains(_scene.HostOf(node)))
                Block(subject, $"it does not exist on node {Old.NodeName(node)}");
        if (nodes is [var only])
            Bind(name, only, placed);
        else if (nodes.Count > 1 && placed.Exists(use => use.Service.Replicas is not > 1))
            Block(subject, $"{ImportScene.Join(placed.Select(use => use.Service.Name))} use different copies, on "
                + $"{Names(nodes)}, but swarmnet keeps one copy of such a volume: give each copy its own name");
        if (nodes.Count > 1 || uses.Count > placed.Count)
            KeepCopies(name, nodes);
        // Swarm's other services are linked, unless they are jobs or have been removed.
        var writers = New.Engines.Containers.Where(container => !container.IsOfSwarmnet
            && !Old.Services.Any(service => service.Id == container.ServiceId && !Old.IsJob(service))
            && container.Volumes.Any(mount => mount.Source == name && !mount.ReadOnly));
        foreach (var writer in writers)
            Findings.Add(ImportFinding.Warning(ImportRisks.SharedData, subject,
                $"container {writer.Name} on {writer.Host} also writes to it, and is not stopped"));
    }

    /// <summary>Without a running task, the history does not tell which copy has the data.</summary>
    private List<string> Search(string name)
    {
        var copies = New.HostsWith(name).Select(_scene.OldNode).OfType<NodeDto>().Select(node => node.Id).ToList();
        var unseen = Old.Nodes.Where(node => !_scene.IsReached(node.Id)).Select(node => node.Id).ToList();
        if (copies.Count > 1 || unseen.Count > 0)
        {
            Block($"volume {name}", "no task uses it now, and "
                + (copies.Count > 1 ? $"it exists on {Names(copies)}" : $"it may exist on {Names(unseen)}")
                + $": choose the copy with --volume {name}=NODE");
            return [];
        }
        if (copies.Count == 0)
            Findings.Add(new($"volume {name}", "it does not exist yet, so its first task creates it"));
        return copies;
    }

    private void Bind(string name, string node, List<VolumeUse> uses)
    {
        var subject = $"volume {name}";
        foreach (var use in uses)
            if (PlaceOf(use) is var place && (place.Length == 0 || place == node))
                _places[use.Service][use.Slot - 1] = node;
            else
                Block(subject, $"it is on {Old.NodeName(node)}, but other data of {use.Service.Name} is on "
                    + Old.NodeName(place));
        if (_scene.NewNode(node) is not { Description.Hostname: { } host } target)
            return; // reported for the service
        var ours = Old.Services.Where(service => service.IsHandedOver).Select(service => service.Name).ToHashSet();
        foreach (var copy in New.CopiesOf(name))
            if (copy.Operation is { } operation)
                Block(subject, $"it is {operation}");
            else if (copy.UsedBy.Any(task => copy.NodeId != target.Id || !ours.Contains(task.Split('.')[0])))
                Block(subject, $"swarmnet already uses it on {copy.Node}, for {string.Join(", ", copy.UsedBy)}");
        if (New.HostsWith(name).Where(other => other != host).ToList() is [_, ..] others)
            Findings.Add(new(subject, $"the data on {host} is used, and the other copies, on "
                + $"{ImportScene.Join(others)}, are left alone"));
        Bindings.Add(new(name, target.Id, host));
    }

    /// <summary>A task takes its node's existing volume only while swarmnet has no other use for the name.</summary>
    private void KeepCopies(string name, List<string> nodes)
    {
        var hosts = nodes.Select(_scene.HostOf).ToList();
        if (New.CopiesOf(name).FirstOrDefault(copy => !NewCluster.IsActive(copy) || copy.EngineName != name
            || (!copy.PerNode && nodes.Count != 1)
            || ((!copy.PerNode || copy.Slots.Count > 0) && !hosts.Contains(copy.Node))) is { } other)
            Block($"volume {name}", $"each node has its own copy, but swarmnet has another record of it on "
                + $"{other.Node}, so tasks might not get those copies: see swarmnet volume ls");
        else
            Findings.Add(new($"volume {name}", "each node keeps its own copy"));
    }

    private void Check(OldService service)
    {
        var subject = $"service {service.Name}";
        var storages = TaskStorage.Of(service, New).DistinctBy(storage => storage.Mount).ToList();
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.Renamed))
            Block(subject, $"the mount source {storage.Mount.Source} may get another value in swarmnet, where ids "
                + "differ: use a fixed name, or one with .Service.Name, .Task.Slot or .Node.Hostname");
        if (!storages.Exists(storage => storage.IsOnHost))
            return;
        var running = Old.RunningOf(service);
        var nodes = _places[service].Concat(running.Select(task => task.NodeId!)).Where(node => node.Length > 0);
        foreach (var node in nodes.Distinct())
            if (!_scene.IsReached(node))
                Block(subject, $"its data is on {Old.NodeName(node)}, which " + (_scene.HostOf(node) is null
                    ? "is not a swarmnet node: join that host"
                    : "swarmnet cannot reach through Docker: see swarmnet node ls"));
            else if (running.Any(task => task.NodeId == node && task.Status.State == "running"
                && New.Engines.Containers.All(one => one.Id != task.Status.ContainerStatus?.ContainerId)))
                Block(subject, $"swarmnet's node {_scene.HostOf(node)} does not have its container, so it may be "
                    + "another host with the same name, or the task has just ended");
            else if (storages.Exists(one => one.IsPerHostname) && _scene.HostOf(node) != Old.NodeName(node))
                Block(subject, $"a mount uses the host name, and {Old.NodeName(node)} is {_scene.HostOf(node)} "
                    + "in swarmnet");
        foreach (var storage in storages.Where(storage => storage.Kind == StorageKind.HostPath && !service.IsGlobal))
            if (storage.IsPerSlot && HostsOf(service).Count > 1)
                Block(subject, $"each slot has its own {storage.Mount.Source}, on different nodes, and swarmnet keeps "
                    + "slots only with named local volumes");
            else if (HostsOf(service).Count == 0)
                Findings.Add(ImportFinding.Warning(ImportRisks.Placement, subject,
                    $"it writes to {storage.Name} on its host, and no task shows which host that is"));
    }

    private string PlaceOf(VolumeUse use) => _places[use.Service][use.Slot - 1];

    private string Names(IEnumerable<string> nodes) => ImportScene.Join(nodes.Select(Old.NodeName));

    private void Block(string subject, string text) => Findings.Add(ImportFinding.Blocker(subject, text));

    private sealed record VolumeUse(OldService Service, int Slot);
}
