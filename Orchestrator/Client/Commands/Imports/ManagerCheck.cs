using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>The preflight check of an import from Docker Swarm. Before any Swarm service is stopped, the managers of
/// the target cluster validate and schedule each service in a dry run.</summary>
/// <remarks>A service's "data hosts" have its volumes or bind-mounted data, so its tasks must run there.</remarks>
internal static class ManagerCheck
{
    /// <summary>The spec with swarmnet's ids, without the secrets and configs that do not exist yet.</summary>
    public static ServiceSpecDto WithIds(ServiceSpecDto spec, NewCluster target)
    {
        return FileIds.Fill(spec, Ids(target.Secrets), Ids(target.Configs));

        static Dictionary<string, string> Ids(IEnumerable<TaskFileDto> files) =>
            files.ToDictionary(file => file.Spec.Name!, file => file.Id, StringComparer.Ordinal);
    }

    /// <param name="checksPlacement">false while node labels are still to be copied</param>
    public static async Task<List<ImportFinding>> RunAsync(
        Invocation cli, NewCluster target, CutoverPlan plan, bool checksPlacement, CancellationToken ct)
    {
        var findings = new List<ImportFinding>();
        foreach (var move in plan.Services.Where(move => target.Service(move.Old.Name) is null))
        {
            try
            {
                await CheckAsync(cli, target, move, checksPlacement, findings, ct);
            }
            catch (CliException e) when (e.Status is 400 or 403 or 404 or 409 or 501)
            {
                findings.Add(ImportFinding.Blocker($"service {move.Old.Name}", $"swarmnet refuses it: {e.Message}"));
            }
        }
        return findings;
    }

    private static async Task CheckAsync(
        Invocation cli, NewCluster target, ServiceMove move, bool checksPlacement, List<ImportFinding> findings,
        CancellationToken ct)
    {
        var (subject, swarmService, tasksInSwarm) = ($"service {move.Old.Name}", move.Old, move.Record.Running);
        var spec = WithoutMissingReferences(move, target);
        var placement = await cli.Api.PlanPlacementAsync(spec, ct); // also validates the spec with its real mounts
        // Once the service has left Swarm, swarmnet knows the nodes of its volumes and needs no constraint.
        if (move.DataHosts.Count > 0 && !swarmService.HasLeftSwarm)
            placement = await cli.Api.PlanPlacementAsync(OnDataHosts(spec, move.DataHosts), ct);
        if (!checksPlacement)
            return;
        var runsOnMoreNodes = swarmService.IsGlobal && placement.Tasks > tasksInSwarm;
        if (runsOnMoreNodes && WritesToHost(swarmService, target)) // the additional nodes lack its data
            findings.Add(ImportFinding.Warning(ImportRisks.Placement, subject, "it would run on "
                + $"{placement.Tasks} nodes instead of {move.Record.Running}, on some with empty or old data"));
        if (swarmService.HasLeftSwarm)
            return;
        // Check each host too: all tasks might fit on only some of the hosts, where they would share a volume.
        // A placement's Next.Reason says why the first task that does not fit is unschedulable.
        if (move.DataHosts.Count > 1 && tasksInSwarm > 0)
            foreach (var host in move.DataHosts)
                if (await cli.Api.PlanPlacementAsync(OnDataHosts(spec, [host]), ct) is { Placed: 0 } onHost)
                    findings.Add(ImportFinding.Blocker(
                        subject, $"no task fits on {host}, where some of its data is: {onHost.Next.Reason}"));
        var desired = swarmService.IsGlobal ? tasksInSwarm : placement.Tasks;
        if (placement.Placed >= Math.Min(desired, tasksInSwarm)) // no worse than in Swarm
            return;
        var text = $"only {placement.Placed} of {desired} tasks fit on " + (move.DataHosts.Count > 0
            ? $"{ImportState.Join(move.DataHosts)}, where its data is" : "swarmnet's nodes");
        findings.Add(move.DataHosts.Count > 0 || placement.Tasks == 0 // its data is stranded, or it has no task at all
            ? ImportFinding.Blocker(subject, $"{text}: {placement.Next.Reason}")
            : ImportFinding.Warning(ImportRisks.Placement, subject, $"{text}: {placement.Next.Reason}"));
    }

    private static bool WritesToHost(OldService service, NewCluster target) =>
        TaskStorage.Of(service, target).Any(storage => storage is { IsOnHost: true, Mount.ReadOnly: false });

    private static ServiceSpecDto WithoutMissingReferences(ServiceMove move, NewCluster target)
    {
        var spec = WithIds(move.Spec, target);
        spec.TaskTemplate!.Networks =
            [.. spec.TaskTemplate.Networks!.Where(net => target.Networks.Any(known => known.Name == net.Target))];
        return spec;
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
