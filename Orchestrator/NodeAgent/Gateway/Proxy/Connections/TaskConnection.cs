using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>
/// A connection to a task. A task may reject an upload and close without reading it, but HttpClient reads an HTTP/1
/// response only after it has sent the whole request. The rest of the request is therefore discarded.
/// </summary>
internal sealed class TaskConnection(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    private bool _hasEarlyResponse;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            if (!_hasEarlyResponse)
                await base.WriteAsync(buffer, cancellationToken);
        }
        catch (IOException) when (Socket.Available > 0)
        {
            _hasEarlyResponse = true;
        }
    }
}
