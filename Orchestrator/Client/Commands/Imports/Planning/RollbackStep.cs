namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>The rollback of one imported service to Docker Swarm. A slot is one of its replicas.</summary>
/// <param name="Service">the Swarm service, as it was read for the plan</param>
/// <param name="Record">the cutover record to store in it, updated with the nodes that have the data now</param>
internal sealed record RollbackStep(OldService Service, CutoverRecord Record, bool HasDataPerSlot)
{
    /// <summary>The ids of the Swarm nodes with the service's data.</summary>
    public IReadOnlyList<string> Nodes => [.. Record.SlotNodes.Where(node => node.Length > 0).Distinct()];

    /// <summary>Whether each slot must be placed on its own node, because its data is not on the others.</summary>
    public bool IsPerSlot => HasDataPerSlot && Nodes.Count > 1;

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
        from task in swarm.DesiredOf(Service)
        let id = Record.NodeOf(task.Slot)
        where IsPerSlot && task.NodeId is { Length: > 0 } && id.Length > 0 && id != task.NodeId
        select $"Swarm put slot {task.Slot} on {swarm.NodeName(task.NodeId!)}, but its data is on {swarm.NodeName(id)}")
        .FirstOrDefault();

    /// <returns>null once Swarm's new tasks run, so that the constraints can be removed; else why to wait</returns>
    public string? WaitReason(OldSwarm swarm)
    {
        var desired = swarm.DesiredOf(Service).ToList();
        var needed = RequiredTasks(swarm);
        var running = desired.Count(task => task.Status.State == "running");
        // The cutover stopped the service with a placement constraint that no node meets.
        var isStillStopped = desired.Exists(CutoverRecord.HasStopConstraint);
        // A service that does not restart after a successful exit has no desired task once it has completed.
        var runsOnce = Service.Spec.TaskTemplate?.RestartPolicy?.Condition is "none" or "on-failure";
        var completed =
            runsOnce ? swarm.NewestPerSlot(Service, _ => true).Count(task => task.Status.State == "complete") : 0;
        if (!isStillStopped && running + completed >= needed)
            return null;
        var error = swarm.TasksOf(Service)
            .Where(task => !CutoverRecord.HasStopConstraint(task) && task.Status.Err is { Length: > 0 })
            .MaxBy(task => task.UpdatedAt)?.Status.Err;
        return $"{Service.Name} has {running} of {needed} running tasks{(error is null ? "" : $": {error}")}";
    }

    /// <summary>As many tasks must run as before the cutover. A replicated service with data needs all its replicas,
    /// because one that starts after the constraints are removed could get a node without the data.</summary>
    private int RequiredTasks(OldSwarm swarm)
    {
        if (Service.Replicas is not { } replicas)
            return Math.Min(Record.Running, swarm.Nodes.Count(OldSwarm.IsAvailable)); // a global service
        return Nodes.Count > 0 ? replicas : Math.Min(replicas, Record.Running);
    }
}
