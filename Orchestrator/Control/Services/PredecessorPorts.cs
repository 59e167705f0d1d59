namespace Orchestrator.Control.Services;

/// <summary>Passes the ports on which a task listened to its successor in an update. Without a health check, they are
/// the only evidence that the new version must listen too. Pure.</summary>
/// <remarks>They are stored with the successor, because a task that has ended reports no ports.</remarks>
public static class PredecessorPorts
{
    /// <summary>Whether a task must report its ports although it has no address on a network of the cluster.</summary>
    public static bool AreNeededForHostPorts(ServiceSpec spec) =>
        !spec.Mode.IsJob && PublishesTcpPort(spec) && !GatewayOptions.Domains.IsSet(spec);

    /// <param name="revision">of the new task</param>
    /// <returns>empty in a rollback, which must also be able to restore a version that never listens</returns>
    internal static ImmutableArray<int> ToInherit(StateSnapshot state, ServiceTask replaced, ulong revision)
    {
        if (state.Service(replaced.ServiceId) is not { Spec.Mode.IsJob: false } service
            || service.UpdateStatus?.State is UpdateState.RollbackStarted or UpdateState.RollbackPaused)
            return [];
        if (replaced.RunningSince is null) // a retry, or the next update, has the same predecessor
            return replaced.Restart?.PredecessorPorts ?? [];
        var receivesTraffic = PublishesTcpPort(service.Spec) || GatewayOptions.Domains.IsSet(service.Spec);
        return receivesTraffic && replaced.Revision != revision ? replaced.Status.Detected?.Listening ?? [] : [];
    }

    /// <returns>empty once the task has run</returns>
    public static ImmutableArray<int> AwaitedBy(ServiceTask task) =>
        task.Status.State < TaskState.Running ? task.Restart?.PredecessorPorts ?? [] : [];

    private static bool PublishesTcpPort(ServiceSpec spec) =>
        (spec.Endpoint?.Ports ?? []).Any(port => port.Protocol == PortProtocol.Tcp);
}
