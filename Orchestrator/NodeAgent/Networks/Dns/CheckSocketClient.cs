using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Lets the network helper query the daemon's <see cref="CheckSocketServer"/>.</summary>
internal sealed class CheckSocketClient(string path, TimeProvider time)
{
    /// <summary>Shorter than the 5 s after which resolvers give up.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    /// <returns>false if the daemon does not respond, because service discovery must work without it</returns>
    public async Task<bool> IsOfCheckAsync(TaskPort sender)
    {
        using var deadline = new Deadline(RequestTimeout, time, CancellationToken.None);
        try
        {
            await using var stream = await SocketCalls.ConnectUnixAsync(path, deadline.Token);
            await stream.WriteAsync(Encoding.ASCII.GetBytes(CheckSocketServer.RequestFor(sender)), deadline.Token);
            var response = new byte[1];
            await stream.ReadExactlyAsync(response, deadline.Token);
            return response[0] == CheckSocketServer.IsCheck;
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return false;
        }
    }
}
