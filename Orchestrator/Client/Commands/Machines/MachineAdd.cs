using System.Net;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Checks and plans all hosts before changing any. If there is no cluster, one host bootstraps it.</summary>
internal sealed class MachineAdd(Invocation cli, MachineGroup group)
{
    private const string NewCluster = "--new-cluster";
    private const string NoContext = "--no-context";
    private const string Advertise = "--advertise-addr";

    private static readonly TimeSpan PackageTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromMinutes(2);

    private readonly Dictionary<Machine, AddPlan> _plans = [];
    private readonly MachineRecords _records = new(cli.Context);

    public static CliCommand Build() => new(
        "machine add",
        "Install Docker and swarmnet on hosts through ssh, and join them to the selected cluster. "
        + "Without a cluster, the first host creates one.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet machine add root@host1 root@host2",
            "swarmnet machine add --manager admin@host3 admin@host4:2222",
            "swarmnet machine add --new-cluster staging --advertise-addr 10.0.1.0/24 stage1 stage2",
        ],
        Usage = ArgumentSyntax.AtLeast(1, "[USER@]HOST[:PORT]..."),
        Flags =
        [
            Flag.Switch("--manager", "Add the hosts as managers, and promote those that are workers"),
            Flag.Text(NewCluster, "Create a cluster with a context of this name, whatever is selected", "name"),
            Flag.Switch(NoContext, "Create no context for a new cluster, and add no manager to the selected context"),
            Flag.Text(Advertise, "Subnet, interface or IP address that selects each host's cluster address", "subnet"),
            .. BinarySource.Flags(), .. MachineCommands.CommonFlags(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.Has(NewCluster) && (cli.IsOn(NoContext) || (cli.Globals.Context ?? cli.Globals.Host) is not null))
            throw CliException.Usage($"{NewCluster} cannot be combined with {NoContext}, --context or --host");
        if (cli.Text(Advertise) is { } text && text.Contains('/', StringComparison.Ordinal)
            && !IPNetwork.TryParse(text, out _))
            throw CliException.Usage($"{Advertise} {text} is not a valid subnet, such as 10.0.1.0/24");
        MachineCommands.ReadPasswordFile(cli);
        using var group = new MachineGroup(cli, cli.Arguments.Select(MachineCommands.ParseHost));
        await new MachineAdd(cli, group).AddAsync(new BinarySource(cli), ct);
        group.ThrowIfFailed("Fix the errors above and run the same command again; finished steps are skipped.");
    }

    private async Task AddAsync(BinarySource source, CancellationToken ct)
    {
        // Use the selected context's cluster, else that of a manager among the hosts, else bootstrap a new one.
        var selected = cli.Has(NewCluster) ? null : await MachineCommands.SelectedClusterAsync(cli, ct);
        await group.ConnectAsync(ct);
        var binaries = await source.LoadAsync(group, ct);
        var namedManager = selected is null ? FindManager() : null;
        var existingCluster = selected ?? namedManager?.Api;
        var bootstrapHost = existingCluster is null ? ChooseBootstrapHost() : null;
        var nodes = existingCluster is null ? [] : await existingCluster.ListNodesAsync(null, ct);
        await (existingCluster?.RequireWritableAsync(ct) ?? Task.CompletedTask);
        var planner = new AddPlanner(nodes, binaries, cli.IsOn("--manager"), cli.Text(Advertise));
        await group.PlanEachAsync(machine => Plan(planner, machine, machine == bootstrapHost));
        if (bootstrapHost?.Failure is not null)
            group.ThrowIfFailed("Nothing was changed, because the first host must create the cluster.");
        await CheckFirewallsAsync(existingCluster, nodes, planner, ct);
        var manager = namedManager ?? bootstrapHost; // null if the selected context already reaches the cluster
        var context = manager is null || cli.IsOn(NoContext) ? null : ContextFor(manager, nodes.Count);
        var sshContext = context?.Name ?? SelectedSshContext(selected);
        if (group.IsDryRun)
        {
            group.PrintSteps(group.Working, machine => _plans[machine].Describe(machine.Facts)
                .Concat(machine == manager ? context?.Describe() ?? [] : []).DefaultIfEmpty("nothing to do"));
            return;
        }
        var cluster = existingCluster ?? bootstrapHost!.Api;
        await ApplyAsync(cluster, manager, bootstrapHost, context, ct);
        if (sshContext is not null && manager?.Failure is null)
            await LearnManagersAsync(sshContext, cluster, manager?.Address ?? cli.Address.CurrentSsh!, ct);
    }

    private string? SelectedSshContext(ApiClient? selected)
    {
        if (selected is null || cli.IsOn(NoContext) || cli.Address.Ssh is null || cli.Globals.Host is not null)
            return null;
        var name = new AddressSelection(cli.Globals, cli.Context).ContextName();
        return name == ContextStore.Default ? null : name;
    }

    /// <summary>The context must know the new managers even if its first host dies before the next command.</summary>
    private async Task LearnManagersAsync(string name, ApiClient cluster, SshAddress reached, CancellationToken ct)
    {
        var managers = new SshManagers(cli.Context, name, ContextStore.Of(cli.Context).Read(name), default);
        await managers.LearnAsync(cluster, reached, (await cluster.GetInfoAsync(ct)).Swarm, ct);
    }

    private Machine? FindManager() => group.All.Take(cli.Has(NewCluster) ? 1 : group.All.Count)
        .FirstOrDefault(machine => machine is { Failure: null, Info.Swarm.ControlAvailable: true });

    /// <summary>Always the first host: if it is only unreachable, another host would create a second cluster.</summary>
    private Machine ChooseBootstrapHost()
    {
        if (!cli.Has(NewCluster) && group.All.Skip(1).FirstOrDefault(machine => machine.IsMember) is { } member)
            throw new CliException(
                ExitCode.Conflict, $"{member.Name} belongs to a cluster, but none of its managers can be used", null,
                "Select that cluster's context, or name one of its running, unlocked managers. To create a second "
                + $"cluster, add {NewCluster} NAME.");
        return group.All[0];
    }

    private MachineContext ContextFor(Machine manager, int nodeCount)
    {
        var context = new MachineContext(cli, manager, cli.Text(NewCluster));
        // An existing cluster is accepted only on a rerun: its context exists, or no second host has joined yet.
        if (cli.Has(NewCluster) && nodeCount > 1 && !context.Exists)
            throw new CliException(
                ExitCode.Conflict, $"{manager.Name} is a manager of an existing cluster; nothing was changed", null,
                $"Name another host first, or omit {NewCluster} to add the hosts to that cluster.");
        return context;
    }

    /// <param name="cluster">null if it does not exist yet</param>
    private async Task CheckFirewallsAsync(
        ApiClient? cluster, IReadOnlyList<NodeDto> nodes, AddPlanner planner, CancellationToken ct)
    {
        var firewalled = group.Working.Where(MachineFirewalls.MayBeActive).ToList();
        // Also read the cluster before any installation, so that no host is changed if the user lacks the permission to
        // read the join tokens.
        var needsSwarm = firewalled.Count > 0 || _plans.Values.Any(plan => plan.Installation is not null);
        var swarm = cluster is not null && needsSwarm ? await cluster.GetSwarmAsync(ct) : null;
        var firewalls = new MachineFirewalls(nodes, planner, _plans, swarm);
        await group.InParallelAsync(firewalled, machine => firewalls.ReportAsync(machine, ct), ct);
    }

    private async Task ApplyAsync(
        ApiClient cluster, Machine? manager, Machine? bootstrapHost, MachineContext? context, CancellationToken ct)
    {
        await group.InParallelAsync(group.All, machine => PrepareAsync(machine, _plans[machine], ct), ct);
        if (manager is not null)
        {
            await group.TryAsync(manager, () => JoinAsync(manager, cluster, ct));
            if (bootstrapHost?.Failure is not null)
                group.ThrowIfFailed("No host has joined, because the first one did not create the cluster. "
                    + "Fix the error above and run the same command again.");
            if (context is not null)
                await group.TryAsync(manager, () => context.CreateAsync(ct));
        }
        // Managers join one at a time: each must become a voter before the next one is added.
        var byIsManager = group.Working.Where(machine => machine != manager).ToLookup(machine =>
            _plans[machine].Membership is MembershipStep.JoinAsManager or MembershipStep.Promote);
        await group.InOrderAsync(byIsManager[true], machine => JoinAsync(machine, cluster, ct));
        await group.InParallelAsync(byIsManager[false], machine => JoinAsync(machine, cluster, ct), ct);
    }

    private void Plan(AddPlanner planner, Machine machine, bool bootstraps)
    {
        var plan = _plans[machine] = planner.Plan(machine.Name, machine.Facts, machine.Info, bootstraps);
        foreach (var warning in plan.Warnings)
            machine.Report($"warning: {warning}");
    }

    private static async Task PrepareAsync(Machine machine, AddPlan plan, CancellationToken ct)
    {
        if (plan.Installation is not { } installation)
            return;
        if (installation.CopiesBinary)
            await machine.StageAsync(installation.Binary, ct);
        if (plan.Packages.Count > 0)
        {
            machine.Report($"installing {string.Join(", ", plan.Packages)}");
            await machine.Shell.RunAsync(
                "install the packages", ["install_packages", .. plan.Packages], ct, PackageTimeout);
        }
        // Before the join: a node that finds no engine at that point permanently runs its tasks as processes.
        if (plan.StartsDocker)
            await machine.Shell.RunAsync("start Docker", ["start_docker"], ct);
        await machine.InstallAsync(installation, ct);
        await machine.Shell.RunAsync("enable the service", ["enable_service"], ct);
        // Restart a running daemon too: it has no tasks yet, and reads settings and detects WireGuard only at startup.
        machine.Report("starting the service");
        await machine.Shell.RunAsync("start the service", ["restart_service"], ct);
    }

    private async Task JoinAsync(Machine machine, ApiClient cluster, CancellationToken ct)
    {
        var plan = _plans[machine];
        await ChangeMembershipAsync(machine, plan, cluster, ct);
        var id = (await machine.Api.GetInfoAsync(ct)).Swarm.NodeId;
        _records.Save(id, machine.Address);
        NodeDto? node = null;
        await machine.WaitAsync("become ready", ReadyTimeout, async () => NodeHealth.ProblemOf(
            node = await NodeHealth.FindAsync(cluster, id, ct), (await machine.Api.GetInfoAsync(ct)).Swarm), ct);
        if (plan.Installation is not null && MachineCommands.Label(node!, LabelNames.Runtime) == "process")
            machine.Report("warning: the node runs tasks as processes and not in Docker; see: journalctl -u swarmnet");
        if (MachineCommands.Label(node!, LabelNames.NetworkError) is { } error)
            machine.Report($"warning: the node cannot provide networks: {error}");
        machine.Report(
            $"{(plan.Membership == MembershipStep.None ? "already" : "ready as")} {node!.Spec.Role} "
            + NameSearch.NameOf(node));
    }

    private static async Task ChangeMembershipAsync(
        Machine machine, AddPlan plan, ApiClient cluster, CancellationToken ct)
    {
        var address = plan.Advertise?.ToString();
        switch (plan.Membership)
        {
            case MembershipStep.Init:
                machine.Report($"creating a cluster at {address ?? "the configured address"}");
                await machine.Api.InitSwarmAsync(new SwarmInitDto { AdvertiseAddr = address, Spec = new() }, ct);
                break;
            case MembershipStep.Promote:
                machine.Report("promoting the node");
                var node = await cluster.GetNodeAsync(machine.Info!.Swarm.NodeId, ct);
                await cluster.UpdateNodeAsync(node, node.Spec with { Role = "manager" }, force: false, ct);
                break;
            case MembershipStep.JoinAsWorker or MembershipStep.JoinAsManager:
                var tokens = (await cluster.GetSwarmAsync(ct)).JoinTokens;
                string[] managers =
                [
                    .. (await cluster.ListNodesAsync(null, ct)).Select(other => other.ManagerStatus)
                        .Where(status => status?.Reachability == "reachable").Select(status => status!.Addr!),
                ];
                machine.Report($"joining through {string.Join(", ", managers)}");
                await machine.Api.JoinSwarmAsync(new SwarmJoinDto
                {
                    AdvertiseAddr = address,
                    RemoteAddrs = managers,
                    JoinToken = plan.Membership == MembershipStep.JoinAsManager ? tokens?.Manager : tokens?.Worker,
                }, ct);
                break;
        }
    }
}
