using System.Collections.Concurrent;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;
using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Checks all hosts and copies (stages) the binary to them, and only then restarts one at a time.</summary>
internal sealed class MachineUpgrade(Invocation cli, MachineGroup group, MachineRecords records, TimeSpan timeout)
{
    private const string NothingChanged = "No host was upgraded. Fix the errors above, or name only the other hosts.";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);

    private readonly Dictionary<Machine, UpgradePlan> _plans = [];
    private readonly ConcurrentDictionary<Machine, string> _stagedVersions = [];

    public static CliCommand Build() => new(
        "machine upgrade",
        "Upgrade hosts through ssh, one at a time, and stop at the first that does not come back healthy. "
        + "Without arguments, upgrade all nodes.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet machine upgrade", "swarmnet machine upgrade --release ./release host2",
            "swarmnet machine upgrade root@host1 root@host2   # hosts that were installed by hand",
        ],
        Usage = ArgumentSyntax.AtLeast(0, "[NODE|[USER@]HOST[:PORT]...]"), Completes = NodeClient.Kind,
        Flags =
        [
            Flag.Text("--timeout", "Time for each host to become healthy after its restart (default 2m)", "duration"),
            .. BinarySource.Flags(), .. MachineCommands.CommonFlags(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var timeout = MachineCommands.Timeout(cli) ?? DefaultTimeout;
        var source = new BinarySource(cli);
        var records = new MachineRecords(cli.Context);
        MachineCommands.ReadPasswordFile(cli);
        var selected = await MachineCommands.SelectedClusterAsync(cli, ct);
        var nodes = selected is null ? [] : await selected.ListNodesAsync(null, ct);
        using var group =
            new MachineGroup(cli, MachineCommands.NamedOrAllHosts(cli, "machine upgrade", nodes, records));
        await new MachineUpgrade(cli, group, records, timeout).UpgradeAsync(selected, source, ct);
    }

    private async Task UpgradeAsync(ApiClient? selected, BinarySource source, CancellationToken ct)
    {
        await group.ConnectAsync(ct);
        var binaries = await source.LoadAsync(group, ct);
        var cluster = selected
            ?? group.Working.FirstOrDefault(machine => machine.Info?.Swarm.ControlAvailable == true)?.Api;
        var nodes = cluster is null ? null : await cluster.ListNodesAsync(null, ct);
        var path = cluster is null ? null : await UpgradePath.ReadAsync(cluster, nodes!, ct);
        foreach (var binary in binaries)
            path?.RequireNoSkip(binary.Release);
        await group.PlanEachAsync(machine => Plan(machine, nodes, binaries));
        await group.PlanEachAsync(SocketOwner.Report);
        group.ThrowIfFailed(NothingChanged);
        var order = group.All.OrderBy(machine => _plans[machine].Rank).ToList(); // workers first, the leader last
        if (group.IsDryRun)
        {
            group.PrintSteps(order, machine => _plans[machine].Describe(machine.Facts));
            return;
        }
        await group.InParallelAsync(order, machine => StageAsync(machine, ct), ct);
        group.ThrowIfFailed(NothingChanged);
        foreach (var version in _stagedVersions.Values) // an archive's name does not prove its content
            path?.RequireNoSkip(version);
        await group.UntilFailureAsync(
            order, machine => InstallAndRestartAsync(machine, cluster, ct),
            rest => rest.Length > 0 ? $"The upgrade has stopped before these hosts: {rest}" : null);
        if (nodes?.Where(node => _plans.Values.All(plan => plan.Node?.Id != node.Id)).ToList() is [_, ..] others)
            cli.Error.WriteLine($"Not part of this upgrade: {string.Join(", ", others.Select(NameSearch.NameOf))}");
    }

    private void Plan(Machine machine, IReadOnlyList<NodeDto>? nodes, IReadOnlyList<MachineBinary> binaries)
    {
        var plan = _plans[machine] = UpgradePlanner.Plan(machine.Facts, machine.Info, nodes, binaries);
        if (plan.Installation.Warning is { } warning)
            machine.Report($"warning: {warning}");
        if (plan is not { IsManager: true, Installation.RestartsService: true })
            return;
        UpgradePlanner.RequireQuorum(machine.Info!.Swarm.Quorum);
        if (machine.Info.Swarm.Quorum!.Margin < 1) // the number of managers that may fail
            machine.Report("warning: with fewer than 3 managers, the cluster accepts no changes during this restart");
    }

    private async Task StageAsync(Machine machine, CancellationToken ct)
    {
        var plan = _plans[machine];
        if (plan.Node is not null)
            records.Save(plan.Node.Id, machine.Address);
        if (plan.Installation.CopiesBinary)
            UpgradePlanner.RequireNoDowngrade(
                machine.Info!.ServerVersion,
                _stagedVersions[machine] = await machine.StageAsync(plan.Installation.Binary, ct));
    }

    private async Task InstallAndRestartAsync(Machine machine, ApiClient? cluster, CancellationToken ct)
    {
        var plan = _plans[machine];
        if (!plan.Installation.RestartsService)
        {
            await machine.InstallAsync(plan.Installation, ct);
            machine.Report($"already runs this build of version {machine.Info!.ServerVersion}");
            return;
        }
        // The checks may be many minutes old by now.
        var before = await machine.Api.GetInfoAsync(ct);
        if (before.Swarm.ControlAvailable)
            UpgradePlanner.RequireQuorum(before.Swarm.Quorum);
        var unlockKey = await NodeRecovery.UnlockKeyAsync(machine.Api, before, ct);
        machine.Report($"restarting {plan.Node?.Spec.Role ?? "the daemon"} {before.Name}, which runs "
            + before.ServerVersion);
        await machine.InstallAsync(plan.Installation, ct);
        try
        {
            await machine.Shell.RunAsync("restart the service", ["restart_service"], ct);
            var version = await WaitHealthyAsync(
                machine, before, plan.IsManager ? machine.Api : cluster, unlockKey, ct);
            machine.Report($"healthy with version {version}");
        }
        catch (CliException e) when (plan.Installation.CopiesBinary)
        {
            throw e.WithFix($"{e.Fix}\n{UpgradePlanner.DowngradeHint(plan, machine.Facts.BinaryPath)}".Trim());
        }
    }

    /// <returns>the running version</returns>
    private async Task<string> WaitHealthyAsync(
        Machine machine, InfoDto before, ApiClient? cluster, string? unlockKey, CancellationToken ct)
    {
        var plan = _plans[machine];
        var version = _stagedVersions.GetValueOrDefault(machine);
        var isSameVersion = version is null || version == before.ServerVersion;
        var minHealthy = plan is { Node: not null, IsManager: false } && isSameVersion
            ? NodeRecovery.ReconnectTime
            : NodeRecovery.HealthyTime;
        await new NodeRecovery(machine, cli.Context.Clock, unlockKey).WaitAsync(timeout, minHealthy, async info =>
        {
            version ??= info.ServerVersion;
            var node = plan.Node is null ? null : await NodeHealth.FindAsync(cluster!, plan.Node.Id, ct);
            return UpgradePlanner.ProblemAfterRestart(plan, before.Swarm, version, info.Swarm, node);
        }, ct);
        return version!;
    }
}
