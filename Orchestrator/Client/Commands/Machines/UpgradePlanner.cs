using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Machines;

/// <param name="Node">as it was before the upgrade; null for a host outside any cluster</param>
internal sealed record UpgradePlan(Installation Installation, NodeDto? Node)
{
    public bool IsManager => Node?.ManagerStatus is not null;

    public int Rank => UpgradePlanner.RankOf(Node);

    public IEnumerable<string> Describe(MachineFacts facts) => new[]
    {
        Installation.CopiesBinary
            ? $"replace {facts.BinaryPath}, and keep the old one as {facts.BinaryPath}.previous"
            : null,
        Installation.Unit is not null ? $"write {facts.UnitPath}" : null,
        Installation.RestartsService ? "restart the service, and wait until the node is healthy" : null,
    }.OfType<string>().DefaultIfEmpty("nothing to do");
}

/// <summary>The decisions of <c>machine upgrade</c>. Pure.</summary>
internal static class UpgradePlanner
{
    /// <param name="nodes">null if no manager is available</param>
    /// <exception cref="CliException">all reasons why the host cannot be upgraded</exception>
    public static UpgradePlan Plan(
        MachineFacts facts, InfoDto? info, IReadOnlyList<NodeDto>? nodes, IReadOnlyList<MachineBinary> binaries)
    {
        List<string> problems = [];
        var installation = Installation.Plan(facts, binaries, problems);
        var node = nodes?.FirstOrDefault(node => node.Id == info?.Swarm.NodeId);
        var problem = info?.Swarm switch
        {
            _ when facts.UnitState == "not-found" =>
                "The host has no swarmnet service. Use \"swarmnet machine add\", or scripts/install.sh on the host.",
            _ when facts.RunningDigest.Length == 0 => "The service does not run. Start it: systemctl start swarmnet",
            null => "The daemon does not respond.",
            { LocalNodeState: "inactive" } => null,
            { LocalNodeState: "locked" } => "The manager is locked. Run \"swarmnet unlock\" on it.",
            _ when nodes is null => "A manager must confirm the node's health. Name one too, or select a context.",
            _ when node is null => "The host is a node of another cluster. Upgrade each cluster separately.",
            var local => NodeHealth.ProblemOf(node, local) is { } reason ? $"The node is not healthy: {reason}" : null,
        };
        if (problem is not null)
            problems.Add(problem);
        Installation.ThrowIfAny(problems);
        return new UpgradePlan(installation!, node);
    }

    /// <summary>
    /// Workers first and the leader last: a faulty binary then does the least harm, a downgrade stays possible for
    /// longest, and only one leader election is needed.
    /// </summary>
    public static int RankOf(NodeDto? node) => node?.ManagerStatus switch
    {
        null => 0,
        { Leader: false } => 1,
        _ => 2,
    };

    public static void RequireNoDowngrade(string running, string staged)
    {
        if (MachineFacts.VersionIn(staged) is { } version && version < MachineFacts.VersionIn(running))
            throw new CliException(
                ExitCode.Failed, $"the host runs version {running}, which is newer than the binary's {staged}", null,
                $"Use a newer swarmnet on this computer, or name one with {MachineBinary.FlagName}.");
    }

    /// <summary>One or two managers lose quorum in any restart, so they only have to be all reachable.</summary>
    /// <exception cref="CliException">the restart of a manager would lose the quorum</exception>
    public static void RequireQuorum(QuorumDto? quorum)
    {
        if (quorum is null || (quorum.Margin < 1 && (quorum.Voters > 2 || quorum.Reachable < quorum.Voters)))
            throw new CliException(
                ExitCode.Conflict, "restarting this manager would lose the quorum",
                quorum is null ? null : QuorumLine.Of(quorum), "Bring the unreachable managers back, or remove them.");
    }

    /// <param name="before">the daemon's own view before the restart</param>
    /// <param name="version">the version of the new binary</param>
    /// <returns>null if the node has recovered</returns>
    public static string? ProblemAfterRestart(
        UpgradePlan plan, SwarmInfoDto before, string version, SwarmInfoDto local, NodeDto? node)
    {
        if (plan.Node is null)
            return null;
        if (NodeHealth.ProblemOf(node, local) is { } problem)
            return problem;
        if (MachineCommands.Label(node!, LabelNames.Version) != version)
            return "the node has not reported its new version to the managers";
        if (MachineCommands.Label(node!, LabelNames.NetworkError) is { } error
            && MachineCommands.Label(plan.Node, LabelNames.NetworkError) is null)
            return $"the node cannot provide networks: {error}";
        return local.Quorum is { } quorum && quorum.Reachable < before.Quorum?.Reachable ? QuorumLine.Of(quorum) : null;
    }

    public static string DowngradeHint(UpgradePlan plan, string binaryPath) =>
        $"To go back, run on the host: mv -f {binaryPath}.previous {binaryPath} && systemctl restart swarmnet"
        + (plan.IsManager
            ? "\nOnce all managers have run the new version, an older one may refuse the state; then restore a backup."
            : "");
}
