namespace Orchestrator.NodeAgent.Networks;

/// <summary>This host's data plane for tasks and published ports. It keeps working while the daemon is down.</summary>
public interface INodeNetwork
{
    /// <summary>Whether this host supports networks, and if not, why.</summary>
    NodeNetworking Description { get; }

    /// <summary>The sequence number up to which all <see cref="NetworkUpdate"/> updates have been applied.</summary>
    ulong Applied { get; }

    /// <summary>Signals a new <see cref="Description"/>, <see cref="Applied"/> or activation request.</summary>
    Action Changed { get; set; }

    /// <returns>the services that proxies have asked to scale up from zero since the last call</returns>
    ImmutableArray<ServiceId> TakeActivationRequests();

    /// <summary>Accepts an update from the managers without blocking. A full update restarts the numbering.</summary>
    void Receive(NetworkUpdate update);

    /// <summary>A session with the leader has ended or failed to open. The next starts with a full update.</summary>
    void OnSessionLost();

    /// <summary>Sets the local tasks that have both networks and host ports (mode=host). Does not block.</summary>
    void Publish(ImmutableArray<PublishedTask> tasks);

    /// <summary>Waits until the ports that the engine will bind for a published task obey the firewall.</summary>
    /// <exception cref="NetworkException">the host has a firewall, and the rules cannot be written now</exception>
    Task WaitForPortRulesAsync(TaskId task, CancellationToken ct);

    /// <summary>Prepares what a task needs to join its networks. Idempotent.</summary>
    /// <exception cref="NetworkException">the networks are currently unavailable on this host</exception>
    Task<PreparedNetworks> PrepareAsync(TaskNetworks task, CancellationToken ct);

    /// <summary>Connects a process's network namespace to the networks.</summary>
    /// <param name="attachments">each a serialized <see cref="Attachment"/></param>
    /// <exception cref="NetworkException">the namespace cannot be connected</exception>
    Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct);

    Task ReleaseAsync(TaskId task, CancellationToken ct);

    /// <summary>The task's container is kept for its logs, but must not join a network again.</summary>
    void MarkEnded(TaskId task);

    /// <summary>The 12-character endpoint IDs of all engine containers that are on a network here.</summary>
    /// <exception cref="NetworkException">the endpoints cannot be listed</exception>
    Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct);

    /// <summary>For a shutdown or leave: completes when load balancers stop sending requests, or times out.</summary>
    Task LeaveLoadBalancersAsync(CancellationToken ct);
}

/// <param name="Dns">the service's DNS settings, in addition to cluster DNS</param>
public sealed record TaskNetworks(TaskId Task, ImmutableArray<AssignedNetwork> Networks, DnsConfig? Dns)
{
    /// <summary>A standalone container, not a task; <see cref="Task"/> is the id of its endpoint.</summary>
    public bool IsStandalone { get; init; }

    public bool HasEnded { get; init; }

    /// <summary>Applies until the managers' view lists the task; see <see cref="RoutedTask.BlocksMetadata"/>.</summary>
    public bool BlocksMetadata { get; init; }

    /// <summary>Null for a standalone container.</summary>
    public ServiceId? Service { get; init; }

    internal IEnumerable<NetworkAddress> Addresses => Networks.Select(AddressOf);

    internal static NetworkAddress AddressOf(AssignedNetwork joined) =>
        new() { Network = joined.Network.Id, Address = joined.Address, Address6 = joined.Address6 };
}

/// <param name="Attachments">a serialized <see cref="Attachment"/> for each network, in order; an empty string for a
/// network that the engine provides</param>
/// <param name="ResolverFile">the task's <c>/etc/resolv.conf</c>; empty if it joins only the engine's networks</param>
public sealed record PreparedNetworks(ImmutableArray<string> Attachments, string ResolverFile);

/// <param name="Ports">each with the number that is published</param>
public sealed record PublishedTask(
    TaskId Task, ImmutableArray<NetworkAddress> Addresses, ImmutableArray<PortConfig> Ports);

/// <summary>A network operation failed on this host. The message is for the user.</summary>
public sealed class NetworkException(string message, Exception? inner = null) : Exception(message, inner);
