using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Chooses and publishes the host ports (<c>mode=host</c>) of tasks on overlay networks. The container runtime
/// does not bind ports for such tasks.</summary>
internal sealed class LocalPorts(INodeNetwork network, Func<ImmutableArray<TaskRecord>> tasks, Func<bool> hasEngine)
{
    private readonly Lock _gate = new();
    private ImmutableArray<PublishedTask> _published = [];

    /// <summary>The task has its own network namespace, with addresses that other nodes can reach.</summary>
    public static bool HasOverlayAddress(Assignment task) => task.Networks.Any(joined => joined.Address.Length > 0);

    public static bool MayServe(TaskRecord task) =>
        task.Status.State == TaskState.Running && HasOverlayAddress(task.Assignment);

    public static ContainerObservation AddTo(ContainerObservation container, TaskRecord task) =>
        container.State == ContainerState.Running && HasOverlayAddress(task.Assignment)
            ? container with { Ports = AssignedPorts(task) }
            : container;

    /// <summary>Publishes the current ports. Call it when a task has changed.</summary>
    public void Refresh()
    {
        lock (_gate)
        {
            ImmutableArray<PublishedTask> current = [.. tasks().Where(IsPublished).Select(Published)];
            if (current.Select(KeyOf).SequenceEqual(_published.Select(KeyOf), StringComparer.Ordinal))
                return;
            _published = current;
            network.Publish(current);
        }
    }

    /// <summary>Ports are published while the container starts or runs, as with ports that Docker binds.</summary>
    private bool IsPublished(TaskRecord task) => HasOverlayAddress(task.Assignment)
        ? task.Status is { Ports.IsEmpty: false, State: TaskState.Starting or TaskState.Running }
        : HasEnginePorts(task);

    /// <summary>The host's rules make the ports that the engine binds obey the firewall, so they are written before the
    /// container starts. Docker before 28 also needs them to keep neighbours from a port on 127.0.0.1.</summary>
    private bool HasEnginePorts(TaskRecord task) => task.Status.State <= TaskState.Running
        && !(task.Assignment.HostPorts.IsEmpty && task.Status.Ports.IsEmpty)
        && task.Assignment.NodeNetwork != NodeNetworks.Host && hasEngine();

    private static PublishedTask Published(TaskRecord task) => new(
        task.TaskId,
        [.. task.Assignment.Networks.Where(joined => joined.Address.Length > 0).Select(TaskNetworks.AddressOf)],
        HasOverlayAddress(task.Assignment) || !task.Status.Ports.IsEmpty
            ? task.Status.Ports
            : [.. task.Assignment.HostPorts.Where(port => port.Published > 0)]);

    private static string KeyOf(PublishedTask task) =>
        $"{task.Task} {string.Join(' ', task.Ports.Select(port => $"{port.Protocol}{port.HostIp}:{port.Published}"))}";

    /// <summary>Assigns a number to each port that has none. A number that was chosen earlier is kept.</summary>
    private static ImmutableArray<PortConfig> AssignedPorts(TaskRecord task) =>
    [
        .. task.Assignment.HostPorts.Select(port => port.Published > 0
            ? port
            : task.Status.Ports.FirstOrDefault(known => known with { Published = 0 } == port)
                ?? port with { Published = FreePort(port.Protocol) }),
    ];

    private static uint FreePort(PortProtocol protocol)
    {
        using var socket = protocol == PortProtocol.Udp
            ? new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp)
            : new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Any, 0));
        return (uint)((IPEndPoint)socket.LocalEndPoint!).Port;
    }
}
