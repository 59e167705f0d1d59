using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Pings other nodes' router namespaces through the overlay. Their kernels respond without a daemon.</summary>
internal sealed class DataPathProbe(TimeProvider time)
{
    private const int Attempts = 3;

    private RouterNamespace? _router;

    /// <param name="nodes">node numbers</param>
    /// <returns>those that responded; null when this host has no router to send from</returns>
    public async Task<IReadOnlySet<int>?> RunAsync(ImmutableArray<int> nodes, CancellationToken ct)
    {
        try
        {
            _router ??= await RouterNamespace.FindAsync(new NetworkTools(time), host: "", ct);
            if (!File.Exists(_router.Path))
                return null;
            var replies = await RouterPing.SendAsync(
                _router.Path, nodes.Select(node => new Echo(node, RouterPing.MinBytes)), Attempts, time, ct);
            return replies.Select(reply => reply.Node).ToHashSet();
        }
        catch (Exception e) when (e is NetworkException or SocketException)
        {
            return null;
        }
    }
}
