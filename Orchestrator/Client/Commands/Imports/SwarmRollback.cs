using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Undoes an import from Docker Swarm: removes the services from swarmnet, starts them in Swarm pinned to the
/// nodes with their data, then restores their specs. Each step rolls back one service. <c>step.Old</c> is the Swarm
/// service as read during planning, and <c>step.Record</c> is the progress of its import, kept in a label.</summary>
internal sealed class SwarmRollback(ImportRun import, OldSwarm swarmAtPlanning, SwarmRollbackPlan plan)
{
    private OldSwarmClient SwarmApi => import.Old;

    /// <summary>On failure, advises the user how to recover the affected stacks and services (the units).</summary>
    public Task RunAsync(CancellationToken ct) => import.RunWithRecoveryAdviceAsync(plan.Units, async () =>
    {
        // Writing the record into its label locks a Swarm service against other imports. It also saves the service IDs
        // and the nodes with bind mount data, which would be lost when swarmnet's services are removed.
        foreach (var step in plan.Services)
            await SwarmApi.LockAsync(step.Old, step.Record.Store, ct);
        await RemoveFromSwarmnetAsync(ct);
        foreach (var step in plan.Services.OrderBy(step => step.IsPerSlot))
        {
            import.Log($"Starting Swarm service {step.Old.Name}"
                + (step.Nodes.Count > 0 ? $" on {ImportState.Join(step.Nodes.Select(swarmAtPlanning.NodeName))}" : ""));
            await (step.IsPerSlot ? StartSlotsAsync(step, ct) : PinAndScaleAsync(step, replicas: null, ct));
        }
        if (plan.Services.Exists(step => step.IsPerSlot))
            await ResumePausedNodesAsync(ct);
        await RestoreSpecsAsync(ct);
    });

    private async Task RemoveFromSwarmnetAsync(CancellationToken ct)
    {
        // A concurrent import may have created a service between the planning and the locking.
        var services = await import.Cli.Api.ListServicesAsync(null, withStatus: false, ct);
        if (plan.FindUnplannedService(services) is { } added)
            throw new CliException(
                ExitCode.Conflict, $"another command has just created service {added.Spec.Name} in swarmnet");
        foreach (var service in plan.ServicesToRemove)
        {
            import.Log($"Removing service {service.Spec.Name} from swarmnet");
            await import.Cli.Api.RemoveServiceAsync(service.Id, ct);
        }
        await import.WaitAsync("the containers to end", async token =>
        {
            var tasks = await SwarmApi.ReadTasksAsync(token);
            var cluster = await import.Cli.Api.ReadClusterTasksAsync(token);
            return plan.RemainingSwarmnetTasks(cluster).Concat(plan.RemainingSwarmTasks(tasks, cluster.Engines))
                .Select(x => x.Text);
        }, ct);
    }

    private Task PinAndScaleAsync(RollbackStep step, int? replicas, CancellationToken ct) =>
        SwarmApi.ChangeLockedAsync(step.Old,
            spec => (step.Record with { Phase = CutoverPhase.Returning })
                .Constrain(spec, step.Constraints(swarmAtPlanning.Nodes), replicas, step.MaxPerNode), ct);

    /// <summary>Starts a service whose replicas (slots) have their own data. Swarm's constraints cannot name a slot, so
    /// the service grows by one replica at a time, while the other nodes with its data are paused.</summary>
    private async Task StartSlotsAsync(RollbackStep step, CancellationToken ct)
    {
        var wasRollbackInterrupted = step.Old.Record!.Phase == CutoverPhase.Returning;
        var keepsReplicas = wasRollbackInterrupted && step.MisplacedSlot(swarmAtPlanning) is null;
        var replicaCount = keepsReplicas ? (int)(step.Old.Current.Spec.Mode?.Replicated?.Replicas ?? 0) : 0;
        if (replicaCount == 0)
        {
            await PinAndScaleAsync(step, replicas: 0, ct);
            await import.WaitAsync($"the slots of {step.Old.Name} to be free", async token =>
                (await SwarmApi.ReadTasksAsync(token)).TasksOf(step.Old)
                    .Where(task => task.DesiredState is "ready" or "running").Select(task => $"slot {task.Slot}"), ct);
        }
        for (var slot = Math.Max(replicaCount, 1); slot <= step.Old.Replicas; slot++)
            if (slot != replicaCount || !IsPlaced(swarmAtPlanning, step, slot))
                await PlaceSlotAsync(step, slot, ct);
    }

    private async Task PlaceSlotAsync(RollbackStep step, int slot, CancellationToken ct)
    {
        await SwarmApi.RequireLocksAsync([step.Old], ct);
        try
        {
            var node = step.Record.SlotNodes[slot - 1]; // empty if the slot has no data
            await SwarmApi.PauseOnlyAsync(node.Length == 0 ? [] : [.. step.Nodes.Except([node])], ct);
            await PinAndScaleAsync(step, replicas: slot, ct);
            await import.WaitAsync($"slot {slot} of {step.Old.Name} to be placed", async token =>
                IsPlaced(await SwarmApi.ReadTasksAsync(token), step, slot)
                    ? []
                    : [$"see: docker service ps --no-trunc {step.Old.Name}"], ct);
        }
        catch (Exception e) when (e is CliException or OperationCanceledException)
        {
            // Scale down first: once the nodes are resumed, the waiting task could start on the wrong one.
            await PinAndScaleAsync(step, replicas: slot - 1, CancellationToken.None);
            await ResumePausedNodesAsync(CancellationToken.None);
            throw;
        }
    }

    private Task ResumePausedNodesAsync(CancellationToken ct) => SwarmApi.PauseOnlyAsync([], ct);

    private static bool IsPlaced(OldSwarm swarm, RollbackStep step, int slot) => swarm.TasksOf(step.Old)
        .Any(task => task.Slot == slot && task is { NodeId.Length: > 0, DesiredState: "ready" or "running" });

    /// <summary>Unpins each service once it runs. Its nodes still meet the constraints, so nothing restarts.</summary>
    private Task RestoreSpecsAsync(CancellationToken ct)
    {
        var pending = plan.Services.ToList();
        return import.WaitAsync("Swarm's tasks to run", async token =>
        {
            await SwarmApi.RequireLocksAsync(pending.Select(step => step.Old), token);
            var latest = await SwarmApi.ReadTasksAsync(token);
            foreach (var step in pending)
                if (step.MisplacedSlot(latest) is { } reason)
                {
                    await PinAndScaleAsync(step, replicas: 0, token);
                    throw new CliException(ExitCode.Failed, $"Swarm service {step.Old.Name} was stopped again", reason);
                }
            foreach (var step in pending.FindAll(step => step.WaitReason(latest) is null))
            {
                import.Log($"Restoring the spec of Swarm service {step.Old.Name}");
                await SwarmApi.ChangeLockedAsync(step.Old, step.Record.Restore, token);
                pending.Remove(step);
            }
            return pending.Select(step => step.WaitReason(latest)!);
        }, ct);
    }
}
