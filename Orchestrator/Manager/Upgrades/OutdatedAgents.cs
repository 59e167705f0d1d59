using Orchestrator.Core.Upgrades;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Keeps the session of an agent that is older than <see cref="UpgradeGate.PreviousRelease"/>. Refusing it
/// would mark the node as down while its containers run on, and their replacements could become second writers. Pure.
/// </summary>
internal static class OutdatedAgents
{
    /// <returns>the message that is safe to send to this agent; null if there is none</returns>
    public static ManagerMessage? Adapt(ManagerMessage message, AgentHello hello) => message switch
    {
        // An unknown kind of message would end the session.
        StatusRequest when !hello.ConfirmsStatuses => null,
        _ when !UpgradeGate.IsOutdated(hello.Description.DaemonVersion) => message,
        AssignmentSet set => set with { Put = [.. set.Put.Select(WithoutNewWork)] },
        SessionSettings or StatusAck or NodeRemoved => message,
        _ => hello.SupportsStreams ? message : null, // otherwise it may also store private keys unencrypted
    };

    /// <summary>No command may wait forever for an agent that gets no <see cref="StatusRequest"/>.</summary>
    public static bool CountsAsConfirmation(AgentMessage message, AgentHello? hello) =>
        message is AgentHeartbeat && hello is { ConfirmsStatuses: false };

    /// <summary>A task may have been assigned before the node reconnected with an outdated version, which would create
    /// its container without the settings that it does not know. The task is shut down, and thus rescheduled.</summary>
    private static Assignment WithoutNewWork(Assignment assignment) =>
        assignment is { StoredStatus.State: < TaskState.Ready, Desired: < TaskState.Shutdown }
            ? assignment with { Desired = TaskState.Shutdown }
            : assignment;
}
