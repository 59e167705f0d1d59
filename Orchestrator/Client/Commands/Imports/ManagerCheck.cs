using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Before an import stops any Docker Swarm service, validates and schedules each in a dry run.</summary>
/// <remarks>A service's "data hosts" have its volumes or bind-mounted data, so its tasks must run there.</remarks>
internal static class ManagerCheck
{
    /// <summary>The spec with swarmnet's ids, without the secrets and configs that do not exist yet.</summary>
    public static ServiceSpecDto WithIds(ServiceSpecDto spec, NewCluster cluster)
    {
        return FileIds.Fill(spec, Ids(cluster.Secrets), Ids(cluster.Configs));

        static Dictionary<string, string> Ids(IEnumerable<TaskFileDto> files) =>
            files.ToDictionary(file => file.Spec.Name!, file => file.Id, StringComparer.Ordinal);
    }

    /// <param name="checksPlacement">false while node labels are still to be copied</param>
    public static async Task<List<ImportFinding>> RunAsync(
        Invocation cli, NewCluster cluster, CutoverPlan plan, bool checksPlacement, CancellationToken ct)
    {
        var findings = new List<ImportFinding>();
        foreach (var move in plan.Services.Where(move => cluster.Service(move.Old.Name) is null))
        {
            try
            {
                await CheckAsync(cli, cluster, move, checksPlacement, findings, ct);
            }
            catch (CliException e) when (e.Status is 400 or 403 or 404 or 409 or 501)
            {
                findings.Add(ImportFinding.Blocker($"service {move.Old.Name}", $"swarmnet refuses it: {e.Message}"));
            }
        }
        return findings;
    }

    private static async Task CheckAsync(
        Invocation cli, NewCluster cluster, ServiceMove move, bool checksPlacement, List<ImportFinding> findings,
        CancellationToken ct)
    {
        var (subject, runningInSwarm) = ($"service {move.Old.Name}", move.Record.Running);
        var spec = WithoutMissingReferences(move, cluster);
        var placement = await cli.Api.PlanPlacementAsync(spec, ct); // also validates the spec with its real mounts
        // Once the service has left Swarm, swarmnet knows the nodes of its volumes and needs no constraint.
        if (move.DataHosts.Count > 0 && !move.Old.HasLeftSwarm)
            placement = await cli.Api.PlanPlacementAsync(OnDataHosts(spec, move.DataHosts), ct);
        if (!checksPlacement)
            return;
        var spreadsFurther = move.Old.IsGlobal && placement.Tasks > runningInSwarm;
        if (spreadsFurther && WritesToHost(move.Old, cluster))
            findings.Add(ImportFinding.Warning(ImportRisks.Placement, subject, "it would run on "
                + $"{placement.Tasks} nodes instead of {move.Record.Running}, on some with empty or old data"));
        if (move.Old.HasLeftSwarm)
            return;
        // Check each host too: all tasks might fit on only some of the hosts, where they would share a volume.
        foreach (var host in move.DataHosts.Where(_ => move.DataHosts.Count > 1 && runningInSwarm > 0))
            if (await cli.Api.PlanPlacementAsync(OnDataHosts(spec, [host]), ct) is { Placed: 0 } rejected)
                findings.Add(ImportFinding.Blocker(
                    subject, $"no task fits on {host}, where some of its data is: {rejected.Next.Reason}"));
        var desired = move.Old.IsGlobal ? runningInSwarm : placement.Tasks;
        if (placement.Placed >= Math.Min(desired, runningInSwarm)) // no worse than in Swarm
            return;
        var text = $"only {placement.Placed} of {desired} tasks fit on " + (move.DataHosts.Count > 0
            ? $"{ImportState.Join(move.DataHosts)}, where its data is" : "swarmnet's nodes");
        findings.Add(move.DataHosts.Count > 0 || placement.Tasks == 0 // its data is stranded, or it has no task at all
            ? ImportFinding.Blocker(subject, $"{text}: {placement.Next.Reason}")
            : ImportFinding.Warning(ImportRisks.Placement, subject, $"{text}: {placement.Next.Reason}"));
    }

    private static bool WritesToHost(OldService service, NewCluster cluster) =>
        TaskStorage.Of(service, cluster).Any(storage => storage is { IsOnHost: true, Mount.ReadOnly: false });

    private static ServiceSpecDto WithoutMissingReferences(ServiceMove move, NewCluster cluster)
    {
        var spec = WithIds(move.Spec, cluster);
        spec.TaskTemplate!.Networks =
            [.. spec.TaskTemplate.Networks!.Where(net => cluster.Networks.Any(known => known.Name == net.Target))];
        return spec;
    }

    /// <summary>Replaces the mounts with a constraint, because swarmnet has no record of their nodes yet.</summary>
    private static ServiceSpecDto OnDataHosts(ServiceSpecDto spec, IReadOnlyList<string> hosts)
    {
        var task = spec.TaskTemplate!;
        return spec with
        {
            TaskTemplate = task with
            {
                ContainerSpec = task.ContainerSpec! with { Mounts = null },
                Placement = task.Placement! with
                {
                    Constraints = [.. task.Placement.Constraints!, SpecTranslation.OnHosts(hosts)],
                },
            },
        };
    }
}
