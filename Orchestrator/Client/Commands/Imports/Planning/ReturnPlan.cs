using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <param name="Record">with the present places of the data</param>
/// <param name="IsBySlot">each slot has its own data, on more than one node</param>
internal sealed record ServiceReturn(OldService Old, CutoverRecord Record, bool IsBySlot)
{
    public IReadOnlyList<string> Nodes => [.. Record.Places.Where(node => node.Length > 0).Distinct()];

    /// <summary>Keeps Swarm from starting two replicas on one node's copy while another node cannot take one.</summary>
    public int? PerNode => !IsBySlot && Nodes.Count > 1 && Nodes.Count == Record.Places.Length ? 1 : null;

    /// <summary>Swarm would start a task on any node, with an empty volume. It has no operator for a set.</summary>
    public IEnumerable<string> Constraints(IEnumerable<NodeDto> nodes) => Nodes switch
    {
        [] => [],
        [var only] => [$"node.id=={only}"],
        var many => nodes.Select(node => node.Id).Except(many).Select(id => $"node.id!={id}"),
    };

    /// <summary>Swarm may put a slot on any of the nodes once they are active, as when its task fails.</summary>
    /// <returns>null unless a slot with its own data is on another node</returns>
    public string? Misplaced(OldSwarm old) => (
        from task in old.TasksOf(Old)
        where IsBySlot && task is { NodeId.Length: > 0, DesiredState: "ready" or "running" }
        let place = Record.Places.ElementAtOrDefault(task.Slot - 1)
        where place is { Length: > 0 } && place != task.NodeId
        select $"Swarm put slot {task.Slot} on {old.NodeName(task.NodeId!)}, but its data is on {old.NodeName(place)}")
        .FirstOrDefault();

    /// <summary>The new tasks are placed and running, so that removing the constraints moves nothing.</summary>
    /// <returns>null if they are</returns>
    public string? Missing(OldSwarm old)
    {
        var wanted = old.TasksOf(Old).Where(task => task.DesiredState is "ready" or "running").ToList();
        var needed = Old.Replicas is { } replicas
            ? Nodes.Count > 0 ? replicas : Math.Min(replicas, Record.Running)
            : Math.Min(Record.Running, old.Nodes.Count(ReturnPlan.IsAvailable));
        var running = wanted.Count(task => task.Status.State == "running");
        // A one-time service has no wanted task once it has run.
        var completed = Old.Spec.TaskTemplate?.RestartPolicy?.Condition is "none" or "on-failure"
            && !wanted.Exists(CutoverRecord.IsHeld)
                ? old.Newest(Old, _ => true).Count(task => task.Status.State == "complete") : 0;
        if (running + completed >= needed && !wanted.Exists(CutoverRecord.IsHeld))
            return null;
        var error = old.TasksOf(Old).Where(task => !CutoverRecord.IsHeld(task) && task.Status.Err is { Length: > 0 })
            .MaxBy(task => task.UpdatedAt)?.Status.Err;
        return $"{Old.Name} has {running} of {needed} running tasks{(error is null ? "" : $": {error}")}";
    }
}

/// <summary>The way back to Swarm, from any phase of a cutover or of an earlier rollback.</summary>
internal sealed class ReturnPlan
{
    private readonly ImportScene _scene;

    public ReturnPlan(ImportScene scene, IReadOnlyList<string> units)
    {
        _scene = scene;
        var marked = scene.ServicesOf(units).Where(service => service.Record is not null).ToList();
        Units = [.. marked.Select(service => service.Unit).Distinct()];
        Removed =
        [
            .. scene.New.Services.Where(service => marked.Exists(old => scene.New.Service(old.Name) == service)
                || (StackNames.Of(service) is { } stack && Units.Contains(stack))),
        ];
        Findings.AddRange(scene.OtherClusters(marked));
        foreach (var service in marked)
            Add(service);
        foreach (var added in Removed.Where(one => marked.TrueForAll(old => scene.New.Service(old.Name) != one)))
            Findings.Add(ImportFinding.Warning(ImportRisks.Changed, $"service {added.Spec.Name}",
                "it was added in swarmnet, and is removed with its stack"));
        Findings.AddRange(
            from service in scene.ServicesOf(units).Except(marked)
            where !scene.Old.IsJob(service) && scene.New.Service(service.Name) is { } twin && !Removed.Contains(twin)
            select ImportFinding.InBothSystems(service));
        Findings.AddRange(NewLeftovers(scene.New).Where(leftover => leftover.IsStuck)
            .Select(leftover => ImportFinding.Blocker(string.Join(", ", Units), leftover.Text)));
        foreach (var link in UnitLinks.Of(scene))
            if (link.Leaving(Units) is { } other && scene.ServicesOf([other]).Any(one => one.IsHandedOver))
            {
                var text = $"it would stay in swarmnet, but {link.Text}: roll them back together";
                Findings.Add(link.Risk is { } risk
                    ? ImportFinding.Warning(risk, other, text)
                    : ImportFinding.Blocker(other, text));
            }
        Findings = [.. Findings.Distinct()];
    }

    /// <summary>Those of the requested stacks that are at least partly cut over.</summary>
    public IReadOnlyList<string> Units { get; }

    public List<ServiceReturn> Services { get; } = [];

    /// <summary>swarmnet's services.</summary>
    public IReadOnlyList<ServiceDto> Removed { get; }

    public List<ImportFinding> Findings { get; } = [];

    public static bool IsAvailable(NodeDto node) => node.Status.State == "ready"
        && (node.Spec.Availability == "active" || node.Spec.Labels?.ContainsKey(ObjectPlan.PausedLabel) == true);

    /// <summary>One of swarmnet's present services that would run next to Swarm's, since the plan does not know it.
    /// </summary>
    public ServiceDto? Unplanned(IEnumerable<ServiceDto> services) => services.FirstOrDefault(service =>
        Services.Exists(step => step.Old.Name == service.Spec.Name) && Removed.All(one => one.Id != service.Id));

    /// <summary>What may be left of swarmnet's tasks, given newer nodes, tasks and containers.</summary>
    public IEnumerable<Leftover> NewLeftovers(NewCluster cluster)
    {
        var ids = Services.SelectMany(step => step.Record.Removed).ToHashSet();
        var names = Services.Select(step => step.Old.Name).ToHashSet();
        var hosts = Services.Where(step => step.Record.IsHandedOver).SelectMany(step => step.Nodes);
        return new Leftovers(cluster.Nodes, cluster.Engines, HostOf, _scene.AssumedDown.Contains).Of(
            cluster.Tasks.Where(task => ids.Contains(task.ServiceId ?? "")),
            one => one.IsOfSwarmnet && (ids.Contains(one.ServiceId) || names.Contains(one.ServiceName)),
            hosts.Select(_scene.HostOf).OfType<string>()).Distinct();
    }

    /// <summary>
    /// Swarm would start a task next to one that an interrupted cutover is still stopping. A lost node is no reason
    /// to wait here, since swarmnet never ran the service.
    /// </summary>
    public IEnumerable<Leftover> OldLeftovers(OldSwarm old, HostContainers engines)
    {
        var stopping = Services.Where(step => step.Old.Record!.Phase == CutoverPhase.Stopping).ToList();
        return new Leftovers(old.Nodes, engines, _scene.HostOf, _ => true).Of(
            stopping.SelectMany(step => old.TasksOf(step.Old)),
            container => stopping.Exists(step => step.Old.Id == container.ServiceId), []);
    }

    private string? HostOf(string? newId) =>
        _scene.New.Nodes.FirstOrDefault(node => node.Id == newId)?.Description.Hostname;

    private void Add(OldService service)
    {
        var (record, twin) = (service.Record!, _scene.New.Service(service.Name));
        record = record with { Removed = [.. record.Removed.Union(Removed.Select(one => one.Id))] };
        if (record.IsHandedOver || twin is not null)
        {
            var places = service.Slots.Select(slot => Place(service, slot, twin)).ToImmutableArray();
            record = record with
            {
                Phase = record.Phase == CutoverPhase.Returning ? record.Phase : CutoverPhase.Switching,
                Places = service.IsGlobal || places.All(node => node.Length == 0) ? [] : places,
            };
        }
        if (twin is not null && Essentials(twin.Spec) != Essentials(service.Spec))
            Findings.Add(ImportFinding.Warning(ImportRisks.Changed, $"service {service.Name}", "its image or mounts "
                + "were changed in swarmnet, and Swarm starts the earlier ones, which may not suit the present data"));
        var step = new ServiceReturn(service, record, IsBySlot: false);
        Services.Add(step with
        {
            IsBySlot = step.Nodes.Count > 1
                && TaskStorage.Of(service, _scene.New).Any(storage => storage is { IsOnHost: true, IsPerSlot: true }),
        });

        static string Essentials(ServiceSpecDto spec) => spec.TaskTemplate?.ContainerSpec?.Image?.Split('@')[0]
            + ImportScene.Join(spec.Mounts().Select(mount => $" {mount.Source}:{mount.Target}"));
    }

    /// <summary>A volume may have been moved, reset or restored since the cutover.</summary>
    /// <returns>the id of the Swarm node that has the slot's data; empty if it has none</returns>
    private string Place(OldService service, int slot, ServiceDto? twin)
    {
        var subject = $"service {service.Name}";
        var storages = TaskStorage.Of(service, slot, _scene.New).Where(storage => storage.IsOnHost).ToList();
        var volumes = storages.Where(one => one.Kind == StorageKind.Local).Select(one => one.Name).ToList();
        var hosts = volumes.SelectMany(name => HostsOf(name, service, slot)).Distinct().ToList();
        if (storages.Count == 0 || service.IsGlobal)
            return "";
        if (hosts.Count == 0 && HostOf(_scene.New.Tasks.Where(task => twin is not null && task.ServiceId == twin.Id
            && task.Slot == slot && task.Status.ContainerStatus?.ContainerId.Length > 0)
            .MaxBy(task => task.CreatedAt)?.NodeId) is { } last)
            hosts.Add(last);
        var id = service.Record!.Places.ElementAtOrDefault(slot - 1) ?? "";
        if (hosts.Count > 1)
            return Block(subject, $"its volumes are on different nodes: {ImportScene.Join(hosts)}");
        if (hosts is [var host])
            id = _scene.OldNode(host)?.Id ?? Block(subject, $"its data is now on {host}, which is not in the old "
                + "swarm: move it back with swarmnet volume move");
        if (id.Length == 0)
            return "";
        var name = _scene.Old.NodeName(id);
        if (_scene.Old.Node(id) is not { } node || !IsAvailable(node))
            return Block(subject, $"its data is on {name}, which is not ready and active in the old swarm");
        if (service.Spec.TaskTemplate?.Placement?.Constraints
            ?.FirstOrDefault(text => SwarmConstraint.Parse(text)?.Allows(node) == false) is { } constraint)
            return Block(subject, $"its data is now on {name}, which Swarm's constraint {constraint} excludes: move "
                + "it back with swarmnet volume move");
        foreach (var volume in volumes.Where(_ => _scene.IsReached(id)))
            if (!_scene.New.HostsWith(volume).Contains(_scene.HostOf(id)))
                Block($"volume {volume}", $"it no longer exists on {name}");
            else if (_scene.New.HostsWith(volume).Skip(1).Any())
                Findings.Add(new($"volume {volume}", $"Swarm starts on the copy on {name}, but may later move the "
                    + "task to another copy unless a constraint prevents that"));
        return id;
    }

    private IEnumerable<string> HostsOf(string volume, OldService service, int slot)
    {
        var subject = $"volume {volume}";
        var copies = _scene.New.CopiesOf(volume);
        foreach (var copy in copies.Where(copy => copy.Operation is not null))
            Block(subject, $"it is {copy.Operation}: wait until that has finished");
        var active = copies.Where(NewCluster.IsActive).ToList();
        var own = service.IsGlobal ? active
            : active.FindAll(copy => copy.Slots.Contains($"{service.Name}.{slot}")) is [_, ..] ofSlot ? ofSlot
            : active.FindAll(copy => !copy.PerNode);
        // A scheduled job, or a service without replicas, has no task now.
        var idle = _scene.New.Services
            .Where(one => one.Spec.Mounts().Any(mount => mount.Source == volume && !mount.ReadOnly))
            .Select(one => one.Spec.Name!).ToList();
        foreach (var copy in own)
            if (copy.EngineName != volume)
                Block(subject, $"its current data on {copy.Node} is in the Docker volume {copy.EngineName}, but Swarm "
                    + $"would mount {volume}: move it to a node that has no old copy");
            else if (copy.UsedBy.Concat(idle)
                .FirstOrDefault(user => Removed.All(one => one.Spec.Name != user.Split('.')[0])) is { } other)
                Block(subject, $"{other} uses it in swarmnet too: remove that service, or roll it back as well");
        return own.Select(copy => copy.Node);
    }

    private string Block(string subject, string text)
    {
        Findings.Add(ImportFinding.Blocker(subject, text));
        return "";
    }
}
