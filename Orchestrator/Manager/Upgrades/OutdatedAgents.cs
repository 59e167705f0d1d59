using Orchestrator.Core.Upgrades;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Keeps the session of an agent that is older than <see cref="UpgradeGate.PreviousRelease"/>. Refusing it
/// would mark the node as down while its containers run on, and their replacements could become second writers. Pure.
/// </summary>
internal static class OutdatedAgents
{
    /// <returns>the message that is safe to send to this agent; null if there is none</returns>
    public static ManagerMessage? Adapt(ManagerMessage message, AgentHello hello)
    {
        if (message is StatusRequest && !hello.ConfirmsStatuses)
            return null;
        if (!UpgradeGate.IsOutdated(hello.Description.DaemonVersion))
            return message;
        // Version 0.3 added streams, together with the gateway and all message types below.
        var isBeforeStreams = !hello.SupportsStreams;
        return message switch
        {
            AssignmentSet set => set with { Put = [.. set.Put.Select(WithoutNewWork)] },
            // An unknown message type would end the session.
            TaskTokenSet or PluginSet when isBeforeStreams => null,
            NetworkUpdate update when isBeforeStreams => WithoutGateway(update),
            SecretOrConfigSet set when isBeforeStreams => WithoutDrivers(set),
            _ => message,
        };
    }

    /// <summary>An agent before 0.7 gets no <see cref="StatusRequest"/>. It sends its statuses without delay, so its
    /// next heartbeat is the closest to a confirmation.</summary>
    public static bool CountsAsConfirmation(AgentMessage message, AgentHello? hello) =>
        message is AgentHeartbeat && hello is { ConfirmsStatuses: false };

    /// <summary>A task may have been assigned before the node reconnected with an outdated version, which would create
    /// its container without the settings that it does not know. The task is shut down, and thus rescheduled.</summary>
    private static Assignment WithoutNewWork(Assignment assignment) =>
        assignment is { StoredStatus.State: < TaskState.Ready, Desired: < TaskState.Shutdown }
            ? assignment with { Desired = TaskState.Shutdown }
            : assignment;

    /// <summary>The agent has no proxy, and would store the private keys and passwords unencrypted.</summary>
    private static NetworkUpdate WithoutGateway(NetworkUpdate update) => update with
    {
        Services = [.. update.Services.Select(service => service with { Http = null })],
        Proxy = null,
        Certificates = [],
        RemovedCertificates = [],
    };

    /// <summary>The agent would take a secret with a driver for an empty one.</summary>
    private static SecretOrConfigSet WithoutDrivers(SecretOrConfigSet set) =>
        set with { Put = set.Put.RemoveAll(file => file.Driver.Length > 0), Provided = [] };
}
