using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>A listening TCP socket whose connections are relayed to channels.</summary>
public sealed class PortListener : IDisposable
{
    private readonly Socket _socket;

    /// <exception cref="SocketException">the address is in use, or not allowed</exception>
    public PortListener(IPEndPoint address)
    {
        _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _socket.Bind(address);
            _socket.Listen();
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    public IPEndPoint Address => (IPEndPoint)_socket.LocalEndPoint!;

    /// <summary>Runs until cancelled, and then waits for its connections.</summary>
    /// <param name="serve">gets a function that relays the connection; an unrelayed connection is reset</param>
    public async Task RunAsync(Func<Func<TaskChannel, Task>, Task> serve, CancellationToken ct)
    {
        var connections = new List<Task>();
        try
        {
            while (true)
            {
                var connection = await _socket.AcceptAsync(ct);
                connections.RemoveAll(task => task.IsCompletedSuccessfully);
                connections.Add(ServeAsync(connection));
            }
        }
        finally
        {
            await Task.WhenAll(connections);
        }

        async Task ServeAsync(Socket connection)
        {
            using (connection)
            {
                connection.LingerState = new LingerOption(enable: true, seconds: 0);
                await serve(channel => SocketRelay.RunAsync(connection, channel, ct));
            }
        }
    }

    public void Dispose() => _socket.Dispose();
}
