using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Errors caused by this node's role or membership. Scripts match on their exact wording.</summary>
internal static class NodeRoleErrors
{
    public const string NoLeader = "The swarm does not have a leader. It's possible that too few managers are online. "
        + "Make sure more than half of the managers are online.";

    public const string LastToDemote = "attempting to demote the last manager of the swarm";

    public const string Locked = "Swarm is encrypted and needs to be unlocked before it can be used. Please use "
        + "\"docker swarm unlock\" to unlock it.";

    private const string NotInSwarm =
        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" "
        + "to connect this node to swarm and try again.";

    private const string Worker =
        "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster "
        + "state. Please run this command on a manager node or promote the current node to a manager.";

    private const string AlreadyPart = "This node is already part of a swarm. Use \"docker swarm leave\" to leave this "
        + "swarm and join another one.";

    private const string LeavingManager =
        "You are attempting to leave the swarm on a node that is participating as a manager. ";

    private const string LastManager = LeavingManager
        + "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message. ";

    private const string Suppress = "Use `--force` to suppress this message.";

    public static ApiException NotManager(LocalNodeStatus status) => status.Role switch
    {
        LocalNodeRole.Inactive => ApiException.Unavailable(NotInSwarm, ErrorCodes.NotInCluster),
        LocalNodeRole.Worker => ApiException.Unavailable(Worker, ErrorCodes.NotManager),
        LocalNodeRole.Manager when status.IsLocked => ApiException.Unavailable(Locked, ErrorCodes.Locked),
        LocalNodeRole.Manager =>
            ApiException.Unavailable(status.Error.Length > 0 ? status.Error : "This manager is starting: try again."),
    };

    public static void RequireNotMember(LocalNodeStatus status)
    {
        if (status.Role != LocalNodeRole.Inactive)
            throw AlreadyMember();
    }

    public static ApiException AlreadyMember(string detail = "") =>
        ApiException.Unavailable($"{AlreadyPart} {detail}".TrimEnd(), ErrorCodes.AlreadyInCluster);

    /// <summary>For <c>--force-new-cluster</c>, which needs a manager's state but no leader.</summary>
    public static void RequireManager(LocalNodeStatus status)
    {
        if (status.IsLocked)
            throw NotManager(status);
        if (status.Role != LocalNodeRole.Manager)
            throw ApiException.Unavailable("--force-new-cluster requires a manager's state, and this host has none: "
                + (status.Role == LocalNodeRole.Worker
                    ? "it is a worker. Use a host that is a manager of the cluster, or restore a backup"
                    : "it is not part of a cluster. Omit the flag to create a new cluster, or restore a backup"),
                status.Role == LocalNodeRole.Worker ? ErrorCodes.NotManager : null);
    }

    /// <param name="group">null unless this host is an active manager</param>
    public static void RequireCanLeave(LocalNodeStatus status, GroupStatus? group, bool force)
    {
        if (status.Role == LocalNodeRole.Inactive)
            throw ApiException.Unavailable("This node is not part of a swarm");
        if (status.IsLocked && !force)
            throw ApiException.Unavailable(
                "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.",
                ErrorCodes.Locked);
        if (status.Role == LocalNodeRole.Manager && !force)
            throw ApiException.Unavailable(
                LeaveWarning(status, group),
                group is { Members.Length: 1 } ? ErrorCodes.LastManagerCannotLeave : ErrorCodes.ManagerCannotLeave);
    }

    /// <summary>A manager that leaves remains an unreachable member if its removal cannot be committed.</summary>
    private static string LeaveWarning(LocalNodeStatus status, GroupStatus? group) => group switch
    {
        null => LeavingManager + Suppress,
        { Members.Length: 1 } => LastManager,
        { FaultTolerance: <= 0 } => LeavingManager
            + $"Removing this node leaves {Math.Max(0, group.ReachableVoters - 1)} "
            + $"managers out of {group.Voters}. Without a Raft quorum your swarm will be inaccessible. The only way to "
            + "restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. " + Suppress,
        _ => LeavingManager + RemainingVoters.Of(group, member => member.Node != status.NodeId).Text + Suppress,
    };
}
