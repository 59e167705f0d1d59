using System.Text;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <param name="Command">runs on each drained host; null for none</param>
/// <param name="Timeout">applies to each wait separately</param>
internal sealed record RebootOptions(string? Command, bool MovesVolumes, TimeSpan Timeout);

/// <summary>Checks all hosts and announces the outages, and only then reboots one host at a time.</summary>
/// <param name="cluster">reaches a manager</param>
internal sealed class MachineReboot(Invocation cluster, MachineGroup group, RebootOptions options)
{
    private const string RunFlag = "--run";
    private const string NothingChanged =
        "No host was rebooted. Fix the errors above and repeat the command, or name only the other hosts.";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);

    private readonly Dictionary<Machine, RebootPlan> _plans = [];

    public static CliCommand Build() => new(
        "machine reboot",
        "Drain and reboot hosts through ssh, one at a time, and wait for the services after each. Stop at the first "
        + "failure, and resume when repeated. Without arguments, reboot all nodes.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet machine reboot --run 'apt-get update && apt-get -y dist-upgrade'",
            "swarmnet machine reboot --dry-run   # lists the services that would be down",
            "swarmnet machine reboot --move-volumes host2",
        ],
        Usage = ArgumentSyntax.AtLeast(0, "[NODE|[USER@]HOST[:PORT]...]"), Completes = NodeClient.Kind,
        Flags =
        [
            Flag.Text(RunFlag, "Run this shell command as root on each drained host before its reboot", "command"),
            Flag.Switch(NodeDrain.MoveVolumes, "Move each host's volumes to other nodes, so that their tasks continue"),
            Flag.Text(
                "--timeout", "Time for each drain, each boot and each wait for the services (default 10m)", "duration"),
            .. MachineCommands.CommonFlags(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var options = new RebootOptions(
            cli.Text(RunFlag), cli.IsOn(NodeDrain.MoveVolumes), MachineCommands.Timeout(cli) ?? DefaultTimeout);
        if (options.Command?.Trim() is "") // as from an unset variable: the hosts would reboot without their patches
            throw CliException.Usage($"{RunFlag} is empty: give a command, or omit the flag");
        var records = new MachineRecords(cli.Context);
        MachineCommands.ReadPasswordFile(cli);
        var selected = await MachineCommands.SelectedClusterAsync(cli, ct);
        var nodes = selected is null ? [] : await selected.ListNodesAsync(null, ct);
        using var group = new MachineGroup(cli, MachineCommands.NamedOrAllHosts(cli, "machine reboot", nodes, records));
        await group.ConnectAsync(ct);
        group.ThrowIfFailed(NothingChanged);
        using var cluster = cli.Through(selected is not null ? cli.Address
            : group.All.FirstOrDefault(machine => machine.Info?.Swarm.ControlAvailable == true)?.Daemon
                ?? throw CliException.Usage(
                    "no cluster is selected, and none of the hosts is a running manager", null,
                    "Select a context, or name a manager too."));
        await new MachineReboot(cluster, group, options).RebootAsync(records, ct);
    }

    private async Task RebootAsync(MachineRecords records, CancellationToken ct)
    {
        var nodes = await cluster.Api.ListNodesAsync(null, ct);
        var ownBootId = FileErrors.OrElse(
            () => Encoding.UTF8.GetString(cluster.Context.ReadFile("/proc/sys/kernel/random/boot_id")).Trim(), "");
        await group.PlanEachAsync(machine => _plans[machine] =
            RebootPlanner.Plan(machine.Facts, machine.Info, nodes, options.Command, ownBootId, cluster.Now));
        await group.PlanEachAsync(CheckQuorum);
        group.ThrowIfFailed(NothingChanged);
        var order = group.All.OrderBy(machine => _plans[machine].Rank).ToList();
        await AnnounceAsync(order.FindAll(machine => _plans[machine].Work == RebootWork.All), ct);
        if (group.IsDryRun)
        {
            group.PrintSteps(
                order, machine => _plans[machine].Describe(options.Command is not null, options.MovesVolumes));
            return;
        }
        await group.PlanEachAsync(machine => records.Save(_plans[machine].Node.Id, machine.Address));
        group.ThrowIfFailed(NothingChanged);
        await group.UntilFailureAsync(
            order, machine => new HostReboot(cluster, machine, _plans[machine], options).RunAsync(ct),
            rest => (rest.Length > 0 ? $"The command has stopped before these hosts: {rest}\n" : "")
                + "Fix the error above, and repeat the command to resume.");
        await group.InOrderAsync(order, machine => HostReboot.ForgetAsync(machine, ct));
        group.ThrowIfFailed("All hosts were rebooted, but the next run would skip these.");
        cluster.Error.WriteLine("Tasks do not move back by themselves. To spread them again: swarmnet rebalance");
    }

    /// <summary>A manager that is still recovering may be missing now. Each manager is checked again in its turn.
    /// </summary>
    private void CheckQuorum(Machine machine)
    {
        if (_plans[machine] is { IsManager: true, Work: RebootWork.All }
            && _plans.Values.All(plan => plan.Work != RebootWork.Recovery))
            UpgradePlanner.RequireQuorum(machine.Info!.Swarm.Quorum);
    }

    private async Task AnnounceAsync(List<Machine> machines, CancellationToken ct)
    {
        using var dryRun = new ApiClient(cluster.Address with { IsDryRun = true }, cluster.Context.Clock);
        var count = 0;
        await group.InOrderAsync(machines, async machine =>
        {
            foreach (var outage in await OutagesAsync(dryRun, _plans[machine].Node, ct))
            {
                machine.Report($"warning: service {outage.Service} {outage.Message}");
                count++;
            }
            if (machine.Info!.Swarm.Quorum is { Voters: < 3 })
                machine.Report("warning: with fewer than 3 managers, the cluster accepts no changes and replaces no "
                    + "task during this reboot, and exclusive tasks may stop");
        });
        group.ThrowIfFailed(NothingChanged);
        if (count == 0 && machines.Count > 0)
            cluster.Error.WriteLine("No running service is expected to go down.");
    }

    private async Task<IReadOnlyList<OutageDto>> OutagesAsync(ApiClient dryRun, NodeDto node, CancellationToken ct)
    {
        try
        {
            await dryRun.UpdateNodeAsync(
                node, MachineDrain.SpecFor(node.Spec, options.MovesVolumes, cluster.Now), force: false, ct);
        }
        catch (DryRunException e)
        {
            return e.Plan.Outages ?? [];
        }
        throw new CliException(ExitCode.Failed, "the manager's response has no plan for the drain");
    }
}
