using Orchestrator.Control.Backups;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Leader.Backups;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>The backup checks of <c>doctor</c>, and the warnings about a policy that was just set.</summary>
internal static class BackupDiagnosis
{
    private const int MaxFindings = 20;
    private const int MaxCheckedNodes = 50;

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(3);

    public static async Task<IEnumerable<Finding>> RunAsync(
        ManagerContext manager, StateSnapshot state, CancellationToken ct)
    {
        var catalog = new BackupCatalog(state);
        var nodeErrors = await CheckResticOnNodesAsync(manager, state, catalog.Policies, ct);
        var unused = catalog.Policies.Where(policy => !catalog.VolumesOf(policy).Any()).Select(policy => new Finding(
            Severity.Warn, BackupProblems.Check,
            $"the backup policy of {BackupCatalog.Describe(policy.Namespace, policy.Volume)} covers no volume",
            "nothing is backed up",
            $"check the name with swarmnet volume ls{Namespaces.Flag(policy.Namespace)}, or remove the policy: "
            + $"swarmnet volume backup --rm {BackupCatalog.Arguments(policy.Namespace, policy.Volume)}"));
        return nodeErrors.Select(text => new Finding(Severity.Error, BackupProblems.Check, text,
                "backups and restores on this node fail", "install it on that node"))
            .Concat(unused).Take(MaxFindings).Concat(BackupCoverage.Of(state));
    }

    public static async Task<IEnumerable<string>> WarningsAsync(
        ManagerContext manager, StateSnapshot state, BackupPolicy policy, CancellationToken ct)
    {
        List<string> warnings = [.. await CheckResticOnNodesAsync(manager, state, [policy], ct)];
        var volumes = new BackupCatalog(state).VolumesOf(policy).ToArray();
        if (volumes.Length == 0 && policy.Stack.Length == 0)
            warnings.Add($"no volume {policy.Volume} exists yet; the policy applies once a task has created it"
                + new BackupCatalog(state).NameHint(policy.Namespace, policy.Volume));
        if (policy.Schedule.Length > 0 && ScheduleHold.IsActive(state))
            warnings.Add($"the schedules of this restored cluster are held until {ScheduleHold.ResumeCommand}");
        warnings.AddRange(volumes.Where(name => BackupCatalog.ActiveCopies(state, policy.Namespace, name).Length > 1)
            .Select(RunTransitions.MultipleCopiesError));
        if (policy.Settings.Repository.IsFolder)
            warnings.Add($"{policy.Settings.Repository.Location} is a folder on "
                + (policy.IsCluster ? "the leader" : "the volume's node")
                + ". Unless it is a shared mount, each node has its own, and the backups are lost with the node");
        if (policy.Settings.Consistency == BackupConsistency.Live)
            warnings.Add("a live copy of a database may be unusable: prefer --consistency stop, or a dump --command");
        if (policy.Settings.Consistency == BackupConsistency.Stop)
            warnings.AddRange(volumes.SelectMany(name => BackupCatalog.ActiveCopies(state, policy.Namespace, name))
                .Select(copy => BlockingBudgetOf(state, copy)).OfType<string>().Distinct());
        if (policy.Settings is { Command.IsEmpty: false, RestoreCommand.IsEmpty: true, DumpsOneReplica: false })
            warnings.Add($"the policy of {policy.Volume} has no restore command (--restore-command), so node replace "
                + "cannot restore its dumps");
        warnings.AddRange(BackupCoverage.WarningsOf(state, policy));
        return warnings;
    }

    /// <summary>A budget can forbid every stop, as <c>minAvailable: 1</c> does for a single replica.</summary>
    private static string? BlockingBudgetOf(StateSnapshot state, Volume copy)
    {
        var tasks = VolumeLocks.UsersOf(state, copy).ToList();
        return tasks.Exists(task => DisruptionCheck.HasBudget(state, task))
            && new DisruptionCheck(state, default).ReasonToWait(tasks, StopCause.VolumeCopy) is { } reason
            ? $"a backup of {copy.DisplayName} waits while {reason}: change that limit, or use a dump --command"
            : null;
    }

    /// <summary>Returns an error for each node that cannot run restic. Other checks report unreachable nodes.</summary>
    private static async Task<IEnumerable<string>> CheckResticOnNodesAsync(
        ManagerContext manager, StateSnapshot state, IEnumerable<BackupPolicy> policies, CancellationToken ct)
    {
        var catalog = new BackupCatalog(state);
        var managers = state.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager);
        var nodes = policies.SelectMany(policy => policy.IsCluster ? managers : NodesWithVolumesOf(policy))
            .Where(node => node.IsReady).DistinctBy(node => node.Id).Take(MaxCheckedNodes);
        return (await Task.WhenAll(nodes.Select(CheckAsync))).OfType<string>();

        IEnumerable<Node> NodesWithVolumesOf(BackupPolicy policy) => catalog.VolumesOf(policy)
            .SelectMany(name => BackupCatalog.CopiesMatching(state, policy.Namespace, name))
            .Select(volume => state.Node(volume.NodeId)).OfType<Node>();

        async Task<string?> CheckAsync(Node node)
        {
            if (RunTransitions.NodeProblemOf(node, node.Description.Hostname) is { } problem)
                return problem;
            using var deadline = new Deadline(CheckTimeout, manager.Time, ct);
            try
            {
                var result = await new ResticExchange(manager.Streams, manager.Time)
                    .RunAsync(node.Id, new ResticStreamRequest { Operation = ResticOperation.Check }, deadline.Token);
                return result.Error.Length > 0
                    ? $"node {node.Description.Hostname}: {BackupWorker.Sanitize(result.Error)}"
                    : null;
            }
            catch (Exception e) when (e is NodeStreamException or IOException or OperationCanceledException)
            {
                return null;
            }
        }
    }
}
