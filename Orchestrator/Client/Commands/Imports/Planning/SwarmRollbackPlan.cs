using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>The rollback of one imported service. <paramref name="Old"/> is the original in Docker Swarm.</summary>
/// <param name="Record">the service's cutover record, updated with the nodes that have the data now</param>
/// <param name="IsPerSlot">each replica slot has its own data, and that data is spread over several nodes</param>
internal sealed record RollbackStep(OldService Old, CutoverRecord Record, bool IsPerSlot)
{
    public IReadOnlyList<string> Nodes => [.. Record.SlotNodes.Where(node => node.Length > 0).Distinct()];

    /// <summary>The value for Swarm's MaxReplicas setting. It is 1 if each replica has its own node, so that two
    /// replicas do not share one node's volume while another node is unavailable.</summary>
    public int? MaxPerNode => !IsPerSlot && Nodes.Count > 1 && Nodes.Count == Record.SlotNodes.Length ? 1 : null;

    /// <summary>Pins the tasks to the nodes with their data. Swarm's constraints have no "in" operator.</summary>
    public IEnumerable<string> Constraints(IEnumerable<NodeDto> nodes) => Nodes switch
    {
        [] => [],
        [var only] => [$"node.id=={only}"],
        var many => nodes.Select(node => node.Id).Except(many).Select(id => $"node.id!={id}"),
    };

    /// <summary>Checks the placement, because Swarm may put a replica on a node with another replica's data.</summary>
    /// <returns>a message about the first slot that is not on the node with its data; null if there is none</returns>
    public string? MisplacedSlot(OldSwarm swarm) => (
        from task in swarm.TasksOf(Old)
        where IsPerSlot && task is { NodeId.Length: > 0, DesiredState: "ready" or "running" }
        let id = Record.SlotNodes.ElementAtOrDefault(task.Slot - 1)
        where id is { Length: > 0 } && id != task.NodeId
        select $"Swarm put slot {task.Slot} on {swarm.NodeName(task.NodeId!)}, but its data is on {swarm.NodeName(id)}")
        .FirstOrDefault();

    /// <returns>null once Swarm's new tasks run, so that the constraints can be removed; else why to wait</returns>
    public string? WaitReason(OldSwarm swarm)
    {
        var desired = swarm.TasksOf(Old).Where(task => task.DesiredState is "ready" or "running").ToList();
        var needed = RequiredTasks(swarm);
        var running = desired.Count(task => task.Status.State == "running");
        // The cutover stopped the service with a placement constraint that no node meets.
        var isStillStopped = desired.Exists(CutoverRecord.HasStopConstraint);
        // A service that does not restart after a successful exit has no desired task once it has completed.
        var runsOnce = Old.Spec.TaskTemplate?.RestartPolicy?.Condition is "none" or "on-failure";
        var completed =
            runsOnce ? swarm.NewestPerSlot(Old, _ => true).Count(task => task.Status.State == "complete") : 0;
        if (!isStillStopped && running + completed >= needed)
            return null;
        var error = swarm.TasksOf(Old)
            .Where(task => !CutoverRecord.HasStopConstraint(task) && task.Status.Err is { Length: > 0 })
            .MaxBy(task => task.UpdatedAt)?.Status.Err;
        return $"{Old.Name} has {running} of {needed} running tasks{(error is null ? "" : $": {error}")}";
    }

    private int RequiredTasks(OldSwarm swarm) // Record.Running counts the tasks before the cutover
    {
        if (Old.Replicas is not { } replicas)
            return Math.Min(Record.Running, swarm.Nodes.Count(SwarmRollbackPlan.IsAvailable)); // a global service
        return Nodes.Count > 0 ? replicas : Math.Min(replicas, Record.Running);
    }
}

/// <summary>Plans the rollback of an import: services return from swarmnet (<c>New</c>) to Docker Swarm (<c>Old</c>).
/// The plan lists the swarmnet services to remove, and the node that now has the data of each replica (slot).</summary>
/// <remarks>A unit is a stack, or a service outside any stack. A cutover passes through Stopping (in Swarm), Switching
/// and Moved. A rollback enters Returning when Swarm restarts the service. It can start from any phase.</remarks>
internal sealed class SwarmRollbackPlan
{
    private readonly ImportState _state;

    public SwarmRollbackPlan(ImportState state, IReadOnlyList<string> units)
    {
        _state = state;
        var cutOver = state.ServicesOf(units).Where(service => service.Record is not null).ToList();
        Units = [.. cutOver.Select(service => service.CutoverUnit).Distinct()];
        ServicesToRemove =
            [.. state.New.Services.Where(service => WasImported(service, cutOver) || IsInPlannedStack(service))];
        Findings.AddRange(state.OtherClusterBlockers(cutOver));
        foreach (var service in cutOver)
            AddStep(service);
        AddServiceFindings(cutOver, notCutOver: state.ServicesOf(units).Except(cutOver));
        Findings.AddRange(RemainingSwarmnetTasks(state.New).Where(remaining => remaining.IsStuck)
            .Select(remaining => ImportFinding.Blocker(string.Join(", ", Units), remaining.Text)));
        AddLinkFindings();
        Findings = [.. Findings.Distinct()];
    }

    /// <summary>The requested units that are at least partly cut over.</summary>
    public IReadOnlyList<string> Units { get; }

    public List<RollbackStep> Services { get; } = [];

    public IReadOnlyList<ServiceDto> ServicesToRemove { get; }

    public List<ImportFinding> Findings { get; } = [];

    public static bool IsAvailable(NodeDto node) => node.Status.State == "ready"
        && (node.Spec.Availability == "active" || node.Spec.Labels?.ContainsKey(ObjectPlan.PausedLabel) == true);

    /// <summary>Finds a swarmnet service that the plan would not remove, so that both systems would run it.</summary>
    public ServiceDto? FindUnplannedService(IEnumerable<ServiceDto> services) => services.FirstOrDefault(service =>
        Services.Exists(step => step.Old.Name == service.Spec.Name)
        && ServicesToRemove.All(item => item.Id != service.Id));

    /// <summary>The swarmnet tasks and containers that may still write data, in a refreshed cluster state.</summary>
    public IEnumerable<RemainingTask> RemainingSwarmnetTasks(NewCluster cluster)
    {
        var removedServiceIds = Services.SelectMany(step => step.Record.Removed).ToHashSet();
        var names = Services.Select(step => step.Old.Name).ToHashSet();
        var dataHosts = Services.Where(step => step.Record.HasLeftSwarm).SelectMany(step => step.Nodes);
        return new RemainingTasks(cluster.Nodes, cluster.Engines, HostOf, _state.AssumedDown.Contains).Of(
            cluster.Tasks.Where(task => removedServiceIds.Contains(task.ServiceId ?? "")),
            item => item.IsSwarmnet && (removedServiceIds.Contains(item.ServiceId) || names.Contains(item.ServiceName)),
            dataHosts.Select(_state.HostOf).OfType<string>()).Distinct();
    }

    /// <summary>The tasks that an interrupted cutover is still stopping. A rollback now would duplicate them.</summary>
    /// <remarks>Unreachable nodes do not delay the rollback here, because swarmnet never ran the service.</remarks>
    public IEnumerable<RemainingTask> RemainingSwarmTasks(OldSwarm swarm, HostContainers engines)
    {
        var stopping = Services.Where(step => step.Old.Record!.Phase == CutoverPhase.Stopping).ToList();
        return new RemainingTasks(swarm.Nodes, engines, _state.HostOf, isAssumedDown: _ => true).Of(
            stopping.SelectMany(step => swarm.TasksOf(step.Old)),
            container => stopping.Exists(step => step.Old.Id == container.ServiceId), dataHosts: []);
    }

    private bool WasImported(ServiceDto service, List<OldService> cutOver) =>
        cutOver.Exists(original => _state.New.Service(original.Name) == service);

    private bool IsInPlannedStack(ServiceDto service) => StackNames.Of(service) is { } stack && Units.Contains(stack);

    private string? HostOf(string? nodeId) =>
        _state.New.Nodes.FirstOrDefault(node => node.Id == nodeId)?.Description.Hostname;

    private void AddServiceFindings(List<OldService> cutOver, IEnumerable<OldService> notCutOver)
    {
        foreach (var added in ServicesToRemove.Where(service => !WasImported(service, cutOver)))
            Findings.Add(ImportFinding.Warning(ImportRisks.Changed, $"service {added.Spec.Name}",
                "it was added in swarmnet, and is removed with its stack"));
        foreach (var service in notCutOver.Where(service => !_state.Old.IsJob(service)))
            if (_state.New.Service(service.Name) is { } imported && !ServicesToRemove.Contains(imported))
                Findings.Add(ImportFinding.InBothSystems(service));
    }

    /// <summary>Reports stacks left in swarmnet that share a network, name or data with a rolled-back one.</summary>
    private void AddLinkFindings()
    {
        foreach (var link in UnitLinks.Of(_state))
            if (link.OtherEnd(Units) is { } other && _state.ServicesOf([other]).Any(item => item.HasLeftSwarm))
            {
                var text = $"it would stay in swarmnet, but {link.Text}: roll them back together";
                Findings.Add(link.Risk is { } risk
                    ? ImportFinding.Warning(risk, other, text)
                    : ImportFinding.Blocker(other, text));
            }
    }

    private void AddStep(OldService service)
    {
        var imported = _state.New.Service(service.Name);
        var removedServiceIds = service.Record!.Removed.Union(ServicesToRemove.Select(item => item.Id));
        var record = service.Record with { Removed = [.. removedServiceIds] };
        if (record.HasLeftSwarm || imported is not null) // otherwise swarmnet has not touched the data
            record = WithCurrentDataNodes(record, service, imported);
        if (imported is not null && ImageAndMounts(imported.Spec) != ImageAndMounts(service.Spec))
            Findings.Add(ImportFinding.Warning(ImportRisks.Changed, $"service {service.Name}", "its image or mounts "
                + "were changed in swarmnet, and Swarm starts the earlier ones, which may not suit the present data"));
        var step = new RollbackStep(service, record, IsPerSlot: false);
        var isPerSlot = step.Nodes.Count > 1
            && TaskStorage.Of(service, _state.New).Any(storage => storage is { IsOnHost: true, IsPerSlot: true });
        Services.Add(step with { IsPerSlot = isPerSlot });

        static string ImageAndMounts(ServiceSpecDto spec) => spec.TaskTemplate?.ContainerSpec?.Image?.Split('@')[0]
            + ImportState.Join(spec.Mounts().Select(mount => $" {mount.Source}:{mount.Target}"));
    }

    private CutoverRecord WithCurrentDataNodes(CutoverRecord record, OldService service, ServiceDto? imported)
    {
        var slotNodes = service.Slots.Select(slot => CheckAndLocateData(service, slot, imported)).ToImmutableArray();
        return record with
        {
            // Until Swarm restarts it, the service counts as half moved to swarmnet.
            Phase = record.Phase == CutoverPhase.Returning ? record.Phase : CutoverPhase.Switching,
            SlotNodes = service.IsGlobal || slotNodes.All(node => node.Length == 0) ? [] : slotNodes,
        };
    }

    /// <summary>Locates a replica's data by its volumes, which may have moved since the cutover. Without a volume, uses
    /// the node of the slot's last task, or else the node in the cutover record.</summary>
    /// <returns>the id of the Swarm node to pin the slot to; empty if it needs none, or a blocker was added</returns>
    private string CheckAndLocateData(OldService service, int slot, ServiceDto? imported)
    {
        var subject = $"service {service.Name}";
        var storages = TaskStorage.Of(service, slot, _state.New).Where(storage => storage.IsOnHost).ToList();
        var volumes = storages.Where(item => item.Kind == StorageKind.Local).Select(item => item.Name).ToList();
        var hosts = volumes.SelectMany(name => CheckAndLocateVolume(name, service, slot)).Distinct().ToList();
        if (storages.Count == 0 || service.IsGlobal)
            return ""; // the volumes of a global service have been checked, but it needs no particular node
        if (hosts.Count == 0 && LastHostOf(imported, slot) is { } last)
            hosts.Add(last);
        var nodeId = service.Record!.SlotNodes.ElementAtOrDefault(slot - 1) ?? "";
        if (hosts.Count > 1)
            return Block(subject, $"its volumes are on different nodes: {ImportState.Join(hosts)}");
        if (hosts is [var host])
            nodeId = _state.OldNode(host)?.Id ?? Block(subject, $"its data is now on {host}, which is not in the old "
                + "swarm: move it back with swarmnet volume move");
        return nodeId.Length == 0 ? "" : CheckDataNode(service, nodeId, volumes);
    }

    private string? LastHostOf(ServiceDto? imported, int slot) => HostOf(_state.New.Tasks
        .Where(task => imported is not null && task.ServiceId == imported.Id && task.Slot == slot)
        .Where(task => task.Status.ContainerStatus?.ContainerId.Length > 0)
        .MaxBy(task => task.CreatedAt)?.NodeId);

    /// <returns>the node's id; empty, after adding a blocker, if Swarm cannot run the service there</returns>
    private string CheckDataNode(OldService service, string id, List<string> volumes)
    {
        var subject = $"service {service.Name}";
        var name = _state.Old.NodeName(id);
        if (_state.Old.Node(id) is not { } node || !IsAvailable(node))
            return Block(subject, $"its data is on {name}, which is not ready and active in the old swarm");
        if (service.Spec.TaskTemplate?.Placement?.Constraints
            ?.FirstOrDefault(text => SwarmConstraint.Parse(text)?.Allows(node) == false) is { } constraint)
            return Block(subject, $"its data is now on {name}, which Swarm's constraint {constraint} excludes: move "
                + "it back with swarmnet volume move");
        foreach (var volume in volumes.Where(_ => _state.IsReachable(id)))
            if (!_state.New.HostsWith(volume).Contains(_state.HostOf(id)))
                Block($"volume {volume}", $"it no longer exists on {name}");
            else if (_state.New.HostsWith(volume).Skip(1).Any())
                Findings.Add(new($"volume {volume}", $"Swarm starts on the copy on {name}, but may later move the "
                    + "task to another copy unless a constraint prevents that"));
        return id;
    }

    /// <summary>Records the volume's blockers, and returns the hosts with the slot's current copy.</summary>
    private IEnumerable<string> CheckAndLocateVolume(string volume, OldService service, int slot)
    {
        var subject = $"volume {volume}";
        var copies = _state.New.VolumeRecordsOf(volume);
        foreach (var copy in copies.Where(copy => copy.Operation is not null))
            Block(subject, $"it is {copy.Operation}: wait until that has finished");
        var active = copies.Where(NewCluster.IsActive).ToList();
        var slotCopies = active.FindAll(copy => service.IsGlobal || copy.Slots.Contains($"{service.Name}.{slot}"));
        var current = slotCopies.Count > 0 ? slotCopies : active.FindAll(copy => !copy.PerNode);
        foreach (var copy in current)
            if (copy.EngineName != volume)
                Block(subject, $"its current data on {copy.Node} is in the Docker volume {copy.EngineName}, but Swarm "
                    + $"would mount {volume}: move it to a node that has no old copy");
            else if (copy.UsedBy.Concat(WritersOf(volume)).FirstOrDefault(StaysInSwarmnet) is { } other)
                Block(subject, $"{other} uses it in swarmnet too: remove that service, or roll it back as well");
        return current.Select(copy => copy.Node);
    }

    /// <summary>The services that mount the volume read-write, even those without tasks, such as cron jobs.</summary>
    private IEnumerable<string> WritersOf(string volume) => _state.New.Services
        .Where(item => item.Spec.Mounts().Any(mount => mount.Source == volume && !mount.ReadOnly))
        .Select(item => item.Spec.Name!);

    private bool StaysInSwarmnet(string serviceOrTask) =>
        ServicesToRemove.All(item => item.Spec.Name != serviceOrTask.Split('.')[0]);

    /// <summary>Adds a finding that prevents the rollback. Returns an empty node id.</summary>
    private string Block(string subject, string text)
    {
        Findings.Add(ImportFinding.Blocker(subject, text));
        return "";
    }
}
