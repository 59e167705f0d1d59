using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Checks all hosts, then removes one at a time: workers first, and the connected manager last.</summary>
/// <param name="namedNodes">the nodes that the arguments name, by their SSH destination</param>
internal sealed class MachineRemove(
    Invocation cli, MachineGroup group, MachineRecords records, ILookup<SshAddress, NodeDto> namedNodes)
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(1);

    public static CliCommand Build() => new(
        "machine rm",
        "Drain hosts, remove them from the cluster, and disable their swarmnet service. No volume is deleted.",
        RunAsync)
    {
        Examples = ["swarmnet machine rm host3", "swarmnet machine rm --dry-run root@host3 root@host4"],
        Usage = ArgumentSyntax.AtLeast(1, "NODE|[USER@]HOST[:PORT]..."),
        Completes = NodeClient.Kind,
        Flags =
        [
            Flag.Switch("--force", "Also remove a host that holds volumes or is the last that can run tasks", "-f"),
            .. MachineCommands.CommonFlags(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        MachineCommands.ReadPasswordFile(cli);
        var records = new MachineRecords(cli.Context);
        var nodes = await cli.Api.ListNodesAsync(null, ct);
        using var group = new MachineGroup(
            cli, cli.Arguments.Select(text => MachineCommands.Resolve(text, nodes, records)));
        var namedNodes = cli.Arguments.Where(text => MachineCommands.NodeNamed(text, nodes) is not null).ToLookup(
            text => MachineCommands.Resolve(text, nodes, records), text => MachineCommands.NodeNamed(text, nodes)!);
        await group.ConnectAsync(ct);
        group.ThrowIfFailed("No host was removed. For a host that is gone for good: swarmnet node rm --force NODE");
        await new MachineRemove(cli, group, records, namedNodes).RemoveAsync(ct);
    }

    private async Task RemoveAsync(CancellationToken ct)
    {
        var connectedNodeId = (await cli.Api.GetInfoAsync(ct)).Swarm.NodeId;
        var order = group.All.OrderBy(machine => machine.Info?.Swarm.ControlAvailable == true)
            .ThenBy(machine => machine.Info?.Swarm.NodeId == connectedNodeId).ToList();
        var remaining = (await cli.Api.ListNodesAsync(null, ct)).ToList();
        var plans = new Dictionary<Machine, RemovalPlan>();
        await group.InOrderAsync(order, async machine =>
        {
            var plan = plans[machine] = await PlanAsync(machine, remaining, connectedNodeId, ct);
            remaining.RemoveAll(node => node.Id == plan.Node?.Id);
            foreach (var warning in plan.Warnings)
                machine.Report($"warning: {warning}");
        });
        group.ThrowIfFailed("No host was removed.");
        if (group.IsDryRun)
            group.PrintSteps(order, machine => plans[machine].Describe());
        else
            await RemoveInOrderAsync(order, connectedNodeId, ct);
    }

    private async Task RemoveInOrderAsync(List<Machine> order, string connectedNodeId, CancellationToken ct)
    {
        foreach (var machine in order)
        {
            // Planned again: volumes and managers may have changed while earlier hosts were drained.
            await group.TryAsync(machine, async () => await RemoveAsync(
                machine, await PlanAsync(machine, await cli.Api.ListNodesAsync(null, ct), connectedNodeId, ct), ct));
            group.ThrowIfFailed("The removal has stopped. Run the command again for the remaining hosts, or undo a "
                + "drain: swarmnet node update --availability active NODE");
        }
    }

    private async Task<RemovalPlan> PlanAsync(
        Machine machine, IReadOnlyList<NodeDto> nodes, string connectedNodeId, CancellationToken ct)
    {
        var expected = namedNodes[machine.Address].ToList();
        var node = RemovalPlanner.NodeOf(machine.Facts, machine.Info, nodes, other =>
            expected is [var first, ..] ? other.Id == first.Id : records.Find(other.Id) == machine.Address);
        RemovalPlanner.RequireNamed(node, expected);
        if (node is null)
            return new RemovalPlan(null, Leaves: false, DeletesCluster: false);
        var data = await cli.Api.CheckNodeRemovalAsync(node.Id, ct);
        var plan = RemovalPlanner.Plan(
            node, machine.Info?.Swarm.NodeId == node.Id, nodes, data.Volumes, cli.IsOn("--force"));
        if (!plan.DeletesCluster && !cli.IsOn("--force") && data.PathWarnings.Count > 0)
            throw new CliException(
                ExitCode.Conflict, "services keep data in folders on this host",
                string.Join('\n', data.PathWarnings.Select(warning => $"Warning: {warning}")),
                "Move the data first, or remove the host anyway with --force.");
        return node.Id == connectedNodeId && !plan.DeletesCluster
            ? throw new CliException(
                ExitCode.Conflict, "this command reaches the cluster through this manager", null,
                "Select another manager for this command, as with --host ssh://USER@HOST")
            : plan;
    }

    private async Task RemoveAsync(Machine machine, RemovalPlan plan, CancellationToken ct)
    {
        var id = plan.Node?.Id ?? "";
        if (plan is { Node: not null, DeletesCluster: false }) // otherwise the host could leave, and its node remain
            await cli.Api.RequireWritableAsync(ct);
        if (plan.Drains)
            await new MachineDrain(cli, machine, id).RunAsync(movesVolumes: false, DrainTimeout, ct);
        if (plan.Demotes)
            await DemoteAsync(machine, id, plan.Leaves, ct);
        if (plan.Leaves)
        {
            machine.Report(plan.DeletesCluster ? "deleting the cluster" : "leaving the cluster");
            await machine.Api.LeaveSwarmAsync(force: plan.DeletesCluster, ct);
        }
        if (plan is { Node: not null, DeletesCluster: false })
        {
            await machine.WaitAsync("go down", ChangeTimeout, async () =>
            {
                var state = (await cli.Api.GetNodeAsync(id, ct)).Status.State;
                return state == "down" ? null : $"its state is {state}";
            }, ct);
            await cli.Api.RemoveNodeAsync(id, force: false, ct);
        }
        if (machine.Facts.UnitState == "loaded")
            await machine.Shell.RunAsync("disable the service", ["disable_service"], ct);
        records.Remove(id);
        machine.Report("removed");
    }

    private async Task DemoteAsync(Machine machine, string id, bool isMember, CancellationToken ct)
    {
        machine.Report("demoting the manager");
        var node = await cli.Api.GetNodeAsync(id, ct);
        await cli.Api.UpdateNodeAsync(node, node.Spec with { Role = "worker" }, force: false, ct);
        await machine.WaitAsync("become a worker", ChangeTimeout, async () =>
            (await cli.Api.GetNodeAsync(id, ct)).ManagerStatus is not null
            || (isMember && (await machine.Api.GetInfoAsync(ct)).Swarm.ControlAvailable)
                ? "it is still a manager" : null, ct);
    }
}
