using System.Net;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Assigns host ports and rejects ports in use. The task's program binds them itself.</summary>
internal static class HostPorts
{
    private const int Attempts = 64;

    /// <param name="requested">a published port of 0 means any free port</param>
    /// <param name="taken">assigned to other tasks, which may not have bound them yet</param>
    /// <exception cref="RuntimeException">Rejected: a port is in use</exception>
    internal static ImmutableArray<PortConfig> Assign(
        ImmutableArray<PortConfig> requested, IReadOnlyCollection<PortConfig> taken)
    {
        var ports = ImmutableArray.CreateBuilder<PortConfig>(requested.Length);
        foreach (var port in requested)
        {
            var others = taken.Concat(ports).Where(other => PortUse.Overlap(port, other))
                .Select(other => other.Published).ToHashSet();
            var chosen = port with { Published = port.Published == 0 ? Pick(port, others) : port.Published };
            if (others.Contains(chosen.Published) || !PortUse.IsFree(chosen))
                throw RuntimeException.Rejected(
                    $"port {chosen.Published}/{ProtocolName.Of(port.Protocol)} is already in use on this host");
            ports.Add(chosen);
        }

        return ports.MoveToImmutable();
    }

    /// <summary><c>PORT</c> is the first port's number. Each port has a variable named after its target port, and
    /// another for its address if it is bound to a specific one.</summary>
    internal static IEnumerable<string> Variables(ImmutableArray<PortConfig> ports)
    {
        if (!ports.IsEmpty)
            yield return $"PORT={ports[0].Published}";
        foreach (var port in ports)
        {
            yield return $"SWARMNET_PORT_{port.Target}={port.Published}";
            if (port.HostIp.Length > 0)
                yield return $"SWARMNET_ADDRESS_{port.Target}={port.HostIp}";
        }
    }

    private static uint Pick(PortConfig port, HashSet<uint> others)
    {
        for (var i = 0; i < Attempts; i++)
        {
            using var socket = PortUse.Open(port.Protocol);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Any, 0));
            if (socket.LocalEndPoint is IPEndPoint { Port: > 0 } bound && !others.Contains((uint)bound.Port))
                return (uint)bound.Port;
        }

        throw RuntimeException.Rejected($"there is no free {ProtocolName.Of(port.Protocol)} port on this host");
    }
}
