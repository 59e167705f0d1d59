using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The steps of <c>machine reboot</c> for one host.</summary>
/// <param name="cluster">reaches a manager, possibly this host: it is not used while the host is down</param>
internal sealed class HostReboot(Invocation cluster, Machine machine, RebootPlan plan, RebootOptions options)
{
    private const string LogFile = "/var/log/swarmnet-reboot.log";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromHours(1);

    /// <summary>Covers an election, or the restart of a daemon by the user's command.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Below the rate at which <c>ufw limit</c> blocks a client: six connections in 30 s.</summary>
    private static readonly TimeSpan LoginInterval = TimeSpan.FromSeconds(10);

    private TimeProvider Clock => cluster.Context.Clock;

    private string NodeId => plan.Node.Id;

    public static Task ForgetAsync(Machine machine, CancellationToken ct) =>
        machine.Shell.RunAsync("remove the record of the reboot", ["forget_reboot"], ct);

    public async Task RunAsync(CancellationToken ct)
    {
        if (plan.Work == RebootWork.None)
        {
            machine.Report(plan.Skipped);
            return;
        }
        var recovery = new NodeRecovery(machine, Clock, plan.IsManager ? await UnlockKeyAsync(ct) : null);
        try
        {
            var record = plan.Work == RebootWork.All ? await DrainAndRebootAsync(recovery, ct) : plan.Earlier!;
            await WaitForNodeAsync(record, recovery, ct);
            await RestoreAvailabilityAsync(record, ct);
            await WaitForServicesAsync(record, ct);
            await SaveAsync(record with { Step = RebootStep.Done }, ct);
            machine.Report("rebooted, and the services are ready");
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            machine.Report("interrupted, so the node may still be drained; repeat the command to resume");
            throw;
        }
    }

    private async Task<string?> UnlockKeyAsync(CancellationToken ct)
    {
        var manager = plan.Work == RebootWork.All ? machine.Api : cluster.Api; // a rebooted manager may be locked
        return await NodeRecovery.UnlockKeyAsync(manager, await manager.GetInfoAsync(ct), ct);
    }

    private async Task<RebootRecord> DrainAndRebootAsync(NodeRecovery recovery, CancellationToken ct)
    {
        await PrepareManagerAsync(recovery, ct);
        var record = await RetryAsync(async () => RebootPlanner.Begin(
            plan, await cluster.Api.GetNodeAsync(NodeId, ct), await ReadServicesAsync(ct), machine.Facts.BootId,
            options.Command, cluster.Now), ct);
        await SaveAsync(record, ct);
        try
        {
            var drain = new MachineDrain(cluster, machine, NodeId);
            await drain.RunAsync(options.MovesVolumes, options.Timeout, ct);
            await drain.FollowLateMovesAsync(ct);
            if (options.Command is { } command)
            {
                machine.Report($"running the command; its output goes to {LogFile}");
                await machine.Shell.RunAsync(
                    "complete the command", ["run_logged", LogFile, command], ct, CommandTimeout);
            }
            await PrepareManagerAsync(recovery, ct); // the check above may be an hour old
            await SaveAsync(record with { Step = RebootStep.Rebooting }, ct);
            machine.Report("rebooting");
            await RequestRebootAsync(ct);
            return record;
        }
        catch (CliException e)
        {
            throw e.WithFix($"{e.Fix}\n{await UndoAsync(record, ct)}".Trim());
        }
    }

    /// <summary>Waits until the other managers have a quorum and the leadership, if there are enough of them.</summary>
    private Task PrepareManagerAsync(NodeRecovery recovery, CancellationToken ct) => !plan.IsManager
        ? Task.CompletedTask
        : machine.WaitAsync("become safe to reboot", ChangeTimeout, async () =>
        {
            var info = await machine.Api.GetInfoAsync(ct);
            if (await recovery.UnlockAsync(info, ct) is { } problem)
                return problem;
            UpgradePlanner.RequireQuorum(info.Swarm.Quorum);
            if (info.Swarm.Quorum!.Voters > 2
                && (await machine.Api.GetNodeAsync(NodeId, ct)).ManagerStatus?.Leader == true)
            {
                await machine.Api.TransferLeadershipAsync(ct);
                machine.Report("handed the leadership over to another manager");
            }
            return null;
        }, ct);

    private async Task RequestRebootAsync(CancellationToken ct)
    {
        try
        {
            await machine.Shell.RunAsync("reboot the host", ["reboot_host"], ct);
        }
        catch (CliException e) when (e.ExitCode != ExitCode.Failed)
        {
            // The connection may end before the response. Only a new boot ID proves the reboot.
        }
    }

    /// <summary>Also waits for the services, which a prompt repetition would otherwise record as broken before.
    /// </summary>
    /// <returns>the outcome, for the user</returns>
    private async Task<string> UndoAsync(RebootRecord record, CancellationToken ct)
    {
        var outcome = DrainHint(record);
        try
        {
            await RestoreAvailabilityAsync(record, ct);
            outcome = "The node has its earlier availability.";
            await WaitForServicesAsync(record, ct);
            await ForgetAsync(machine, ct);
        }
        catch (CliException e)
        {
            machine.Report($"warning: {e.Message}\n{e.Where}".TrimEnd());
        }
        return $"The host was not rebooted. {outcome}";
    }

    private async Task WaitForNodeAsync(RebootRecord record, NodeRecovery recovery, CancellationToken ct)
    {
        machine.Report("waiting for the node");
        try
        {
            if (machine.Facts.BootId == record.BootId)
                await WaitForBootAsync(record, ct);
            await recovery.WaitAsync(
                options.Timeout, plan.IsManager ? NodeRecovery.HealthyTime : NodeRecovery.ReconnectTime,
                async info => RebootPlanner.NodeProblem(
                    record, await NodeHealth.FindAsync(cluster.Api, NodeId, ct), info.Swarm), ct);
        }
        catch (CliException e)
        {
            throw e.WithFix($"{e.Fix}\n{DrainHint(record)}".Trim());
        }
    }

    private async Task WaitForBootAsync(RebootRecord record, CancellationToken ct)
    {
        var poller = new Poller(Clock, LoginInterval) { Limit = options.Timeout };
        if (await Machine.ProblemAfterAsync(poller, async () =>
        {
            await machine.ReconnectAsync(ct);
            return machine.Facts.BootId == record.BootId ? "the host has not rebooted yet" : null;
        }, ct) is { } problem)
            throw new CliException(
                ExitCode.NotConverged, $"the host did not return within {DurationSyntax.Format(options.Timeout)}",
                problem, "Check the host's console.");
    }

    /// <summary>Keeps an availability that a user has set in the meantime.</summary>
    private async Task RestoreAvailabilityAsync(RebootRecord record, CancellationToken ct)
    {
        if (record.Availability == NodeDrain.Availability)
            return;
        machine.Report($"restoring the availability {record.Availability}");
        await machine.WaitAsync("get its availability back", ChangeTimeout, async () =>
        {
            var node = await cluster.Api.GetNodeAsync(NodeId, ct);
            if (node.Spec.Availability == NodeDrain.Availability)
                await cluster.Api.UpdateNodeAsync(
                    node, node.Spec with { Availability = record.Availability }, force: false, ct);
            return null;
        }, ct);
    }

    private async Task WaitForServicesAsync(RebootRecord record, CancellationToken ct)
    {
        machine.Report("waiting for the services");
        var poller = new Poller(Clock, TimeSpan.FromSeconds(1)) { Limit = options.Timeout };
        if (await Machine.ProblemAfterAsync(
            poller, async () => RebootPlanner.ServicesProblem(record, await ReadServicesAsync(ct)), ct) is { } problem)
            throw new CliException(
                ExitCode.NotConverged, $"the services did not recover within {DurationSyntax.Format(options.Timeout)}",
                problem, "See \"swarmnet service ps SERVICE\". To continue without them, name only the other hosts.");
    }

    /// <summary>Fails if access to any namespace is denied, because services may be down there.</summary>
    private async Task<List<ServiceHealth>> ReadServicesAsync(CancellationToken ct)
    {
        List<ServiceHealth> services = [];
        foreach (var view in await NamespaceView.AllAsync(cluster, ct))
            services.AddRange(
                from service in await view.Cli.Api.ListServicesWithHealthAsync(ct)
                where service.Spec.Mode is not ({ ReplicatedJob: not null } or { GlobalJob: not null })
                select new ServiceHealth(
                    service.Id, view.Qualify(service.Spec.Name ?? service.Id),
                    service.Rollout?.State == RolloutDto.Ready, service.ServiceStatus?.RunningTasks ?? 0,
                    service.ServiceStatus?.DesiredTasks ?? 0));
        return services;
    }

    /// <summary>The first request after a change of leader, or after the reboot of the connected manager, may fail.
    /// </summary>
    private Task<T> RetryAsync<T>(Func<Task<T>> request, CancellationToken ct) =>
        Poller.RetryAsync(Clock, machine.Report, request, ct);

    private Task<string> SaveAsync(RebootRecord record, CancellationToken ct) => machine.Shell.RunAsync(
        "record the progress", ["record_reboot", (record with { At = cluster.Now }).Format()], ct);

    private string DrainHint(RebootRecord record) => record.Availability == NodeDrain.Availability
        ? ""
        : "The node stays drained until you repeat the command, or run: swarmnet node update --availability "
            + $"{record.Availability} {NameSearch.NameOf(plan.Node)}";
}
