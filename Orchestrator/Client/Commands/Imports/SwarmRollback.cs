using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Undoes an import from Docker Swarm: removes the services from swarmnet, starts them in Swarm pinned to the
/// nodes with their data, then restores their specs. Each step rolls back one Swarm service. Its <c>Record</c> is the
/// progress of the import, which is kept in a label of that service.</summary>
/// <remarks>The callback of each wait returns the reasons to keep waiting.</remarks>
internal sealed class SwarmRollback(ImportRun import, OldSwarm swarmAtPlanning, SwarmRollbackPlan plan)
{
    private OldSwarmClient SwarmApi => import.SwarmApi;

    public Task RunAsync(CancellationToken ct) => import.RunWithRecoveryAdviceAsync(plan.Units, async () =>
    {
        // Writing the record into its label locks a Swarm service against other imports. It also saves the service IDs
        // and the nodes with bind mount data, which would be lost when swarmnet's services are removed.
        foreach (var step in plan.Services)
            await SwarmApi.LockAsync(step.Service, spec => step.Record.Store(spec), ct);
        await RemoveFromSwarmnetAsync(ct);
        foreach (var step in plan.Services.OrderBy(step => step.IsPerSlot))
        {
            import.Log($"Starting Swarm service {step.Service.Name}"
                + (step.Nodes.Count > 0 ? $" on {ImportState.Join(step.Nodes.Select(swarmAtPlanning.NodeName))}" : ""));
            await (step.IsPerSlot ? StartSlotsAsync(step, ct) : PinAndScaleAsync(step, replicas: null, ct));
        }
        if (plan.Services.Exists(step => step.IsPerSlot))
            await SwarmApi.ResumeNodesAsync(ct);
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
        SwarmApi.ChangeLockedAsync(step.Service,
            spec => (step.Record with { Phase = CutoverPhase.Returning })
                .Constrain(spec, step.Constraints(swarmAtPlanning.Nodes), replicas, step.MaxPerNode), ct);

    /// <summary>Starts a service whose replicas (slots) have their own data. Swarm's constraints cannot name a slot, so
    /// the service grows by one replica at a time, while the other nodes with its data are paused.</summary>
    private async Task StartSlotsAsync(RollbackStep step, CancellationToken ct)
    {
        var kept = ReplicasToKeep(step);
        if (kept == 0)
        {
            await PinAndScaleAsync(step, replicas: 0, ct);
            await import.WaitAsync($"the slots of {step.Service.Name} to be free", async token =>
                (await SwarmApi.ReadTasksAsync(token)).DesiredOf(step.Service).Select(task => $"slot {task.Slot}"), ct);
        }
        // An interrupted rollback may have added its last replica, but ended before Swarm placed it.
        var isLastUnplaced = kept > 0 && !IsPlaced(swarmAtPlanning, step, slot: kept);
        for (var slot = isLastUnplaced ? kept : kept + 1; slot <= step.Service.Replicas; slot++)
            await PlaceSlotAsync(step, slot, ct);
    }

    /// <returns>the replicas that an interrupted rollback has added; 0 if one of them is on the wrong node</returns>
    private int ReplicasToKeep(RollbackStep step) =>
        step.Service.Record!.IsRollingBack && step.MisplacedSlot(swarmAtPlanning) is null
            ? (int)(step.Service.Current.Spec.Mode?.Replicated?.Replicas ?? 0)
            : 0;

    private async Task PlaceSlotAsync(RollbackStep step, int slot, CancellationToken ct)
    {
        await SwarmApi.RequireLocksAsync([step.Service], ct);
        try
        {
            var node = step.Record.SlotNodes[slot - 1]; // empty if the slot has no data
            await SwarmApi.PauseOnlyAsync(node.Length == 0 ? [] : [.. step.Nodes.Except([node])], ct);
            await PinAndScaleAsync(step, replicas: slot, ct);
            await import.WaitAsync($"slot {slot} of {step.Service.Name} to be placed", async token =>
                IsPlaced(await SwarmApi.ReadTasksAsync(token), step, slot)
                    ? []
                    : [$"see: docker service ps --no-trunc {step.Service.Name}"], ct);
        }
        catch (Exception e) when (e is CliException or OperationCanceledException)
        {
            // Scale down first: once the nodes are resumed, the waiting task could start on the wrong one.
            await PinAndScaleAsync(step, replicas: slot - 1, CancellationToken.None);
            await SwarmApi.ResumeNodesAsync(CancellationToken.None);
            throw;
        }
    }

    private static bool IsPlaced(OldSwarm swarm, RollbackStep step, int slot) =>
        swarm.DesiredOf(step.Service).Any(task => task.Slot == slot && task.NodeId is { Length: > 0 });

    /// <summary>Unpins each service once it runs. Its nodes still meet the constraints, so nothing restarts.</summary>
    private Task RestoreSpecsAsync(CancellationToken ct)
    {
        var pending = plan.Services.ToList();
        return import.WaitAsync("Swarm's tasks to run", async token =>
        {
            await SwarmApi.RequireLocksAsync(pending.Select(step => step.Service), token);
            var latest = await SwarmApi.ReadTasksAsync(token);
            foreach (var step in pending)
                if (step.MisplacedSlot(latest) is { } reason)
                {
                    await PinAndScaleAsync(step, replicas: 0, token);
                    throw new CliException(
                        ExitCode.Failed, $"Swarm service {step.Service.Name} was stopped again", reason);
                }
            foreach (var step in pending.FindAll(step => step.WaitReason(latest) is null))
            {
                import.Log($"Restoring the spec of Swarm service {step.Service.Name}");
                await SwarmApi.ChangeLockedAsync(step.Service, spec => step.Record.Restore(spec), token);
                pending.Remove(step);
            }
            return pending.Select(step => step.WaitReason(latest)!);
        }, ct);
    }
}
