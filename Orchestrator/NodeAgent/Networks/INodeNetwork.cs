namespace Orchestrator.NodeAgent.Networks;

/// <summary>
/// This host's side of the networks: carries the traffic of its tasks and of published ports, as the managers say. What
/// it has made goes on without the daemon.
/// </summary>
public interface INodeNetwork
{
    /// <summary>Whether networks can be had here, and why not.</summary>
    NodeNetworking Description { get; }

    /// <summary>Number of the last <see cref="NetworkSet"/> that is in force here with all before it.</summary>
    ulong InForce { get; }

    /// <summary>Called when <see cref="Description"/> or <see cref="InForce"/> changes, or there is demand.</summary>
    Action Changed { get; set; }

    /// <returns>the services for an <see cref="ActivationRequest"/> that proxies reported since the last call</returns>
    ImmutableArray<ServiceId> TakeDemand();

    /// <summary>The managers' newest word. Returns at once; a complete set begins a new count.</summary>
    void Take(NetworkSet set);

    /// <summary>A session has ended, or could not be opened. The next one begins with a complete set.</summary>
    void NoteNoSession();

    /// <summary>
    /// All tasks of this host that have networks and ports of the host's own (mode=host), as they are now. Returns at
    /// once.
    /// </summary>
    void Publish(ImmutableArray<PublishedTask> tasks);

    /// <summary>Until cancelled. All that was made stays.</summary>
    Task RunAsync(CancellationToken ct);

    /// <summary>Makes ready what a task needs to join its networks. May be called again for the same task.</summary>
    /// <exception cref="NetworkException">it cannot be had here now</exception>
    Task<PreparedNetworks> PrepareAsync(TaskNetworks task, CancellationToken ct);

    /// <summary>Puts a process that has a network namespace of its own on the networks.</summary>
    /// <param name="pid">of a process in that namespace</param>
    /// <param name="attachments">texts of <see cref="Attachment"/></param>
    /// <exception cref="NetworkException">it cannot be done</exception>
    Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct);

    /// <summary>Removes what was made for the task; does nothing when there is nothing.</summary>
    Task ReleaseAsync(TaskId task, CancellationToken ct);

    /// <summary>
    /// Of all containers of the engine that are on a network here: the first 12 characters of their endpoints' ids.
    /// </summary>
    /// <exception cref="NetworkException">it cannot be known now</exception>
    Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct);

    /// <summary>The host shuts down: completes when load balancers send it no more requests, or soon after.</summary>
    Task LeaveLoadBalancersAsync(CancellationToken ct);

    /// <summary>The host leaves the cluster: nothing of the networks is left on it.</summary>
    Task RemoveAsync(CancellationToken ct);
}

/// <summary>A task that is to join networks.</summary>
/// <param name="Dns">what the service asks for beside the cluster's names</param>
public sealed record TaskNetworks(TaskId Task, ImmutableArray<AssignedNetwork> Networks, DnsConfig? Dns)
{
    /// <summary>An attached container; <see cref="Task"/> is the id of its endpoint.</summary>
    public bool IsGuest { get; init; }

    /// <summary>Null for an attached container.</summary>
    public ServiceId? Service { get; init; }
}

/// <summary>What its runtime is told of it.</summary>
/// <param name="Attachments">
/// texts of <see cref="Attachment"/> in the order of the task's networks; empty for one that the engine carries itself
/// </param>
/// <param name="ResolverFile">
/// to be its <c>/etc/resolv.conf</c>; empty when only the engine's networks are joined
/// </param>
public sealed record PreparedNetworks(ImmutableArray<string> Attachments, string ResolverFile);

/// <summary>Ports of the host that lead to one of its tasks.</summary>
/// <param name="Ports">each with the number that is published</param>
public sealed record PublishedTask(
    TaskId Task, ImmutableArray<NetworkAddress> Addresses, ImmutableArray<PortConfig> Ports);

/// <summary>Networks cannot be had on this host now; the message is fit for a user to read.</summary>
public sealed class NetworkException(string message, Exception? inner = null) : Exception(message, inner);
