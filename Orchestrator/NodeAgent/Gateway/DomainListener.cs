using System.Net;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>The listener that a task with a domain must open before it is ready, however long that takes. Pure.
/// </summary>
/// <param name="Address">the address to which the gateway connects</param>
/// <param name="Ports">one of them suffices; empty if the gateway uses whichever port the task opens</param>
public sealed record DomainListener(IPAddress Address, ImmutableArray<uint> Ports)
{
    private const int MaxNamedSockets = 8;

    /// <summary>Docker's resolver listens there, in every container's network namespace.</summary>
    private static readonly IPAddress Resolver = IPAddress.Parse("127.0.0.11");

    /// <returns>null if the task has no domain, if a health check or probe decides instead, or if the host may be
    /// unable to list the task's sockets</returns>
    internal static DomainListener? RequiredOf(TaskRecord task, ContainerObservation running)
    {
        if (task.Assignment.DomainTarget is not { } target || StartupPortCheck.HasUserCheck(task, running)
            || !ContainerRuntimes.ShowsSockets(running.Runtime))
            return null;
        var ports = target.UsesDetectedPort ? target.Ports.Add(PortDetector.ExposedPort(running)) : target.Ports;
        return new(
            IPAddress.Parse(target.Address), ports.Contains(0) ? [] : [.. ports.Distinct().Select(port => (uint)port)]);
    }

    public bool IsAmong(IEnumerable<ListeningSocket> sockets) =>
        sockets.Any(socket => socket.Accepts(Address) && (Ports.IsEmpty || Ports.Contains(socket.Port)));

    /// <summary>Names the task's sockets, first those on one of the <see cref="Ports"/>.</summary>
    public string DescribeMismatch(IEnumerable<ListeningSocket> sockets)
    {
        string[] found =
        [
            .. sockets.Where(socket => !socket.Address.Equals(Resolver))
                .OrderByDescending(socket => Ports.Contains(socket.Port)).ThenBy(socket => socket.Port)
                .ThenBy(socket => socket.ToString(), StringComparer.Ordinal)
                .Select(socket => socket.ToString()).Distinct().Take(MaxNamedSockets),
        ];
        var needed = Ports.IsEmpty ? "a port on 0.0.0.0" : string.Join(" or ", Ports.Select(port => $"0.0.0.0:{port}"));
        return $"the task listens on {(found.Length > 0 ? string.Join(", ", found) : "no TCP port")}, "
            + $"but its domain needs {needed}";
    }
}
