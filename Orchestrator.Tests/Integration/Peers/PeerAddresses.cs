using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Peers;

/// <summary>Where members of other products' groups listen.</summary>
internal static class PeerAddresses
{
    /// <summary>Ports that were free at the time of the call.</summary>
    public static int[] FreePorts(IPAddress address, int count)
    {
        var listeners = Enumerable.Range(0, count).Select(_ => new TcpListener(address, 0)).ToArray();
        foreach (var listener in listeners)
            listener.Start();
        int[] ports = [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        foreach (var listener in listeners)
            listener.Dispose();
        return ports;
    }
}
