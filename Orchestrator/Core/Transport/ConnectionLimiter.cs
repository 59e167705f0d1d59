using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Orchestrator.Core.Transport;

/// <summary>Limits the connections of one client address, so that it cannot occupy the whole listener.</summary>
public sealed class ConnectionLimiter
{
    public const int PerAddress = 400;

    private readonly Dictionary<IPAddress, int> _open = [];
    private readonly Lock _lock = new();

    public ConnectionDelegate Wrap(ConnectionDelegate next) => async connection =>
    {
        var client = ClientAddress.LimitKey(((IPEndPoint)connection.RemoteEndPoint!).Address);
        try
        {
            if (Add(client, 1) <= PerAddress)
                await next(connection);
        }
        finally
        {
            Add(client, -1);
        }
    };

    private int Add(IPAddress client, int change)
    {
        lock (_lock)
        {
            var count = _open[client] = _open.GetValueOrDefault(client) + change;
            if (count == 0)
                _open.Remove(client);
            return count;
        }
    }
}
