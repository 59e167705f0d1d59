using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Secrets;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>The preflight check of an import from Docker Swarm. Before any Swarm service is stopped, the managers of
/// the target cluster validate and schedule each service in a dry run.</summary>
/// <remarks>A service's "data hosts" have its volumes or bind-mounted data, so its tasks must run there.</remarks>
internal sealed class ManagerCheck(Invocation cli, NewCluster target, ServiceMove move, List<ImportFinding> findings)
{
    /// <summary>The spec with swarmnet's ids, without the secrets and configs that do not exist yet.</summary>
    public static ServiceSpecDto WithIds(ServiceSpecDto spec, NewCluster target)
    {
        return FileIds.Fill(spec, Ids(target.Secrets), Ids(target.Configs));

        static Dictionary<string, string> Ids(IEnumerable<TaskFileDto> files) =>
            files.ToDictionary(file => file.Spec.Name!, file => file.Id, StringComparer.Ordinal);
    }

    /// <summary>Adds the results to the plan's findings.</summary>
    /// <param name="checksPlacement">false while node labels are still to be copied</param>
    public static async Task RunAsync(
        Invocation cli, NewCluster target, CutoverPlan plan, bool checksPlacement, CancellationToken ct)
    {
        foreach (var move in plan.Services.Where(move => target.Service(move.Old.Name) is null))
        {
            try
            {
                await new ManagerCheck(cli, target, move, plan.Findings).CheckAsync(checksPlacement, ct);
            }
            catch (CliException e) when (e.Status is 400 or 403 or 404 or 409 or 501)
            {
                plan.Findings.Block(move.Old.Subject, $"swarmnet refuses it: {e.Message}");
            }
        }
    }

    /// <summary>The ports that bypass a firewall in Swarm, and would close. No object need be copied yet.</summary>
    public static async Task<List<ImportFinding>> ClosedPortsAsync(
        Invocation cli, ImportState state, IEnumerable<string> units, CancellationToken ct)
    {
        List<ImportFinding> closed = [];
        foreach (var plan in CutoverPlan.For(state, units).Where(plan => !plan.IsInProgress))
        {
            await RunAsync(cli, state.New, plan, checksPlacement: false, ct);
            closed.AddRange(plan.Findings.Where(finding => finding.Risk == ImportRisks.Firewall));
        }
        return closed;
    }

    private async Task CheckAsync(bool checksPlacement, CancellationToken ct)
    {
        var spec = WithIds(move.Spec, target);
        spec.TaskTemplate!.Networks = // like secrets and configs, networks may not exist yet
            [.. spec.TaskTemplate.Networks!.Where(net => target.Networks.Any(known => known.Name == net.Target))];
        var placement = await cli.Api.PlanPlacementAsync(spec, ct); // also validates the spec with its real mounts
        // Once the service has left Swarm, swarmnet knows the nodes of its volumes and needs no constraint.
        if (move.DataHosts.Count > 0 && !move.Old.HasLeftSwarm)
            placement = await cli.Api.PlanPlacementAsync(OnDataHosts(spec, move.DataHosts), ct);
        foreach (var closed in placement.ClosedPorts ?? [])
            findings.Warn(ImportRisks.Firewall, move.Old.Subject, $"unlike in Swarm, {closed}");
        if (!checksPlacement)
            return;
        WarnOfNodesWithoutData(placement);
        if (move.Old.HasLeftSwarm)
            return;
        if (move.DataHosts.Count > 1 && move.Record.Running > 0)
            await CheckEachDataHostAsync(spec, ct);
        CheckEnoughTasksFit(placement);
    }

    private void WarnOfNodesWithoutData(PlacementPlanDto placement)
    {
        var writesToHost = TaskStorage.Of(move.Old, target).Any(storage => storage.IsOnHost && !storage.Mount.ReadOnly);
        if (move.Old.IsGlobal && writesToHost && placement.Tasks > move.Record.Running)
            findings.Warn(ImportRisks.Placement, move.Old.Subject, "it would run on "
                + $"{placement.Tasks} nodes instead of {move.Record.Running}, on some with empty or old data");
    }

    /// <summary>All tasks might fit on only some of the hosts, where they would share a volume.</summary>
    private async Task CheckEachDataHostAsync(ServiceSpecDto spec, CancellationToken ct)
    {
        foreach (var host in move.DataHosts)
            if (await cli.Api.PlanPlacementAsync(OnDataHosts(spec, [host]), ct) is { Placed: 0 } onHost)
                findings.Block(
                    move.Old.Subject, $"no task fits on {host}, where some of its data is: {onHost.Next.Reason}");
    }

    /// <remarks><c>Next.Reason</c> says why the first task that does not fit is unschedulable.</remarks>
    private void CheckEnoughTasksFit(PlacementPlanDto placement)
    {
        var desired = move.Old.IsGlobal ? move.Record.Running : placement.Tasks;
        if (placement.Placed >= Math.Min(desired, move.Record.Running)) // no worse than in Swarm
            return;
        var hasData = move.DataHosts.Count > 0;
        var nodes = hasData ? $"{ImportState.Join(move.DataHosts)}, where its data is" : "swarmnet's nodes";
        var blocks = hasData || placement.Tasks == 0; // its data is stranded, or it has no task at all
        findings.Warn(blocks ? null : ImportRisks.Placement, move.Old.Subject,
            $"only {placement.Placed} of {desired} tasks fit on {nodes}: {placement.Next.Reason}");
    }

    /// <summary>Replaces the mounts with a constraint, because swarmnet has no record of their nodes yet.</summary>
    private static ServiceSpecDto OnDataHosts(ServiceSpecDto spec, IReadOnlyList<string> hosts)
    {
        var task = spec.TaskTemplate!;
        var container = task.ContainerSpec! with { Mounts = null };
        var constraint = SpecTranslation.OnHosts(hosts);
        var placement = task.Placement! with { Constraints = [.. task.Placement.Constraints!, constraint] };
        return spec with { TaskTemplate = task with { ContainerSpec = container, Placement = placement } };
    }
}
