namespace Orchestrator.Control.Services;

/// <summary>Infers from a service's running replicas the ports on which a new one will listen. Without a health check,
/// that tells a slow server from a background worker that only uses a server's image. Pure.</summary>
public static class PeerPorts
{
    /// <summary>Bounds the cost of an assignment in a large service.</summary>
    private const int MaxExaminedTasks = 64;

    /// <summary>Whether the tasks report their ports. The gateway has its own rules for a domain.</summary>
    public static bool AppliesTo(StateSnapshot state, ServiceTask task) =>
        !task.Addresses.IsEmpty && state.Service(task.ServiceId)?.Spec is { Mode.IsJob: false } spec
        && !GatewayOptions.Domains.IsSet(spec);

    /// <returns>the ports on which all other serving tasks listen. Empty without such tasks, because a wait could then
    /// prolong an outage</returns>
    public static ImmutableArray<int> Of(StateSnapshot state, ServiceTask task)
    {
        if (task.Status.State >= TaskState.Running || !AppliesTo(state, task))
            return [];
        ImmutableArray<int>? common = null;
        foreach (var peer in state.TasksOf(task.ServiceId).Values.Take(MaxExaminedTasks))
            if (peer is { Desired: TaskState.Running, Status: { IsServing: true, Detected.Listening: [_, ..] ports } })
                common = common is { } known ? known.RemoveAll(port => !ports.Contains(port)) : ports;
        return common ?? [];
    }
}
