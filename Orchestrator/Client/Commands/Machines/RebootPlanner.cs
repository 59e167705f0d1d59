using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Machines;

internal enum RebootWork
{
    All,

    /// <summary>An earlier run has rebooted the host, but has not seen the node and the services recover.</summary>
    Recovery,

    None,
}

/// <param name="Earlier">the host's record from an unfinished run, if there is one</param>
internal sealed record RebootPlan(NodeDto Node, RebootWork Work, RebootRecord? Earlier)
{
    public bool IsManager => Node.ManagerStatus is not null;

    /// <summary>A host that may still be drained comes first, so that no two are out of service.</summary>
    public int Rank => Earlier is { Step: not RebootStep.Done } ? -1 : UpgradePlanner.RankOf(Node);

    public IEnumerable<string> Describe(bool runsCommand, bool movesVolumes) => Work switch
    {
        RebootWork.None => [Skipped],
        RebootWork.Recovery => ["wait for the node, restore its availability, and wait for the services"],
        RebootWork.All => new[]
        {
            movesVolumes ? "drain the node, and move its volumes" : "drain the node",
            runsCommand ? "run the command" : null,
            "reboot, wait for the node, restore its availability, and wait for the services",
        }.OfType<string>(),
    };

    public string Skipped => $"skipped, because the unfinished run has rebooted it at {Earlier?.At.UtcDateTime:u}";
}

/// <summary>A service as the managers see it.</summary>
/// <param name="Name">with its namespace, unless that is the selected one</param>
internal sealed record ServiceHealth(string Id, string Name, bool IsReady, ulong Running, ulong Desired);

/// <summary>The decisions of <c>machine reboot</c>. Pure.</summary>
internal static class RebootPlanner
{
    /// <summary>Otherwise a run that nobody has resumed would make next month's run leave hosts unpatched.</summary>
    private static readonly TimeSpan MaxResumeAge = TimeSpan.FromDays(1);

    /// <param name="ownBootId">that of the computer which runs the command; empty if it has none</param>
    /// <exception cref="CliException">the host must not be rebooted</exception>
    public static RebootPlan Plan(
        MachineFacts facts, InfoDto? info, IReadOnlyList<NodeDto> nodes, string? command, string ownBootId,
        DateTimeOffset now)
    {
        // A daemon that is stopped or locked does not know its node.
        var nodeId = info?.Swarm is null or { LocalNodeState: "locked" } ? facts.Reboot?.NodeId : info.Swarm.NodeId;
        var node = nodes.FirstOrDefault(node => node.Id == nodeId);
        var earlier = facts.Reboot?.NodeId == nodeId ? facts.Reboot : null;
        var work = WorkOf(earlier, facts, command, now);
        var problem = info?.Swarm switch
        {
            _ when !facts.Has("systemd") || facts.BootId.Length == 0 => "The host does not run Linux with systemd.",
            _ when facts.BootId == ownBootId =>
                "This command runs on that host. Run it on another computer, or name only the other hosts.",
            _ when node is not null && work == RebootWork.Recovery => null,
            _ when facts.Has("stopping") => "The host is shutting down.",
            null => "The daemon does not run. Start it: systemctl start swarmnet",
            { LocalNodeState: "locked" } => "The manager is locked. Run \"swarmnet unlock\" on it.",
            _ when node is null => "The host is not a node of this cluster.",
            _ when !facts.Has("enabled") => "The daemon would not start at boot. Run: systemctl enable swarmnet",
            var local => NodeHealth.ProblemOf(node, local) is { } reason ? $"The node is not healthy: {reason}" : null,
        };
        return problem is null
            ? new RebootPlan(node!, work, earlier)
            : throw new CliException(ExitCode.Conflict, "the host cannot be rebooted", problem);
    }

    /// <summary>Records the state to return to. If an earlier run has left the node drained, that run saw it.</summary>
    public static RebootRecord Begin(
        RebootPlan plan, NodeDto node, IEnumerable<ServiceHealth> services, string bootId, string? command,
        DateTimeOffset now)
    {
        var digest = RebootRecord.DigestOf(command);
        if (plan.Earlier is { Step: not RebootStep.Done } earlier && node.Spec.Availability == NodeDrain.Availability)
            return earlier with { Step = RebootStep.Started, BootId = bootId, CommandDigest = digest, At = now };
        return new(node.Id, RebootStep.Started, node.Spec.Availability ?? "active", bootId, digest, now)
        {
            HadNetworkError = MachineCommands.Label(node, LabelNames.NetworkError) is not null,
            Unready = services.Where(service => !service.IsReady)
                .ToDictionary(service => service.Id, service => service.Running, StringComparer.Ordinal),
        };
    }

    /// <returns>null if the node has recovered</returns>
    public static string? NodeProblem(RebootRecord record, NodeDto? node, SwarmInfoDto local)
    {
        if (NodeHealth.ProblemOf(node, local) is { } problem)
            return problem;
        if (local.NodeId != record.NodeId)
            return "the host is now another node";
        return !record.HadNetworkError && MachineCommands.Label(node!, LabelNames.NetworkError) is { } error
            ? $"the node cannot provide networks: {error}"
            : null;
    }

    /// <summary>A service that was not ready before the drain only has to get its running tasks back.</summary>
    /// <returns>null if all services have recovered</returns>
    public static string? ServicesProblem(RebootRecord record, IEnumerable<ServiceHealth> services)
    {
        var lines = services
            .Where(service => !service.IsReady && !(record.Unready.TryGetValue(service.Id, out var before)
                && service.Running >= Math.Min(before, service.Desired)))
            .Select(service => $"{service.Name} is not ready, and runs {service.Running} of {service.Desired} tasks");
        return string.Join('\n', lines) is { Length: > 0 } text ? text : null;
    }

    private static RebootWork WorkOf(RebootRecord? earlier, MachineFacts facts, string? command, DateTimeOffset now) =>
        earlier switch
        {
            null => RebootWork.All,
            _ when earlier.CommandDigest != RebootRecord.DigestOf(command) || now - earlier.At > MaxResumeAge =>
                RebootWork.All,
            { Step: RebootStep.Done } => RebootWork.None,
            { Step: RebootStep.Rebooting } when facts.BootId != earlier.BootId || facts.Has("stopping") =>
                RebootWork.Recovery,
            _ => RebootWork.All,
        };
}
