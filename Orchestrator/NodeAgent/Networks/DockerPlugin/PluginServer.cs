using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>
/// A minimal HTTP server for the engine's calls, on a Unix socket. A full web server would use ten times the memory,
/// on every node.
/// </summary>
internal sealed class PluginServer(PluginCalls calls, HelperWork work, TimeProvider time)
{
    private const int BufferBytes = 8 * 1024;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Runs until cancelled. Clients that have connected by then are still served, as pending work.</summary>
    internal Task RunAsync(Socket listener, CancellationToken ct) =>
        HelperSockets.AcceptAllAsync(listener, connection => work.Track(ServeAsync(connection)), ct);

    /// <summary>One call per connection, so that the engine never reuses a closed connection.</summary>
    private async Task ServeAsync(Socket connection)
    {
        using var timer = new CancellationTokenSource(RequestTimeout, time);
        using (connection)
            await connection.SendAsync(await RespondAsync(connection, timer.Token), timer.Token);
    }

    private async Task<byte[]> RespondAsync(Socket connection, CancellationToken ct)
    {
        try
        {
            if (await ReceiveAsync(connection, ct) is not { } request)
                return [];
            return await calls.RespondAsync(request, ct) is { } json
                ? Response("200 OK", json)
                : Response("404 Not Found", "{\"Err\":\"this driver does not support this call\"}");
        }
        catch (FormatException e)
        {
            return Response("400 Bad Request", e.Message);
        }
    }

    /// <returns>null when the connection ended before a whole request</returns>
    private static async Task<PluginRequest?> ReceiveAsync(Socket connection, CancellationToken ct)
    {
        var received = new byte[BufferBytes];
        var length = 0;
        while (true)
        {
            var count = await connection.ReceiveAsync(received.AsMemory(length), ct);
            if (count == 0)
                return null;
            length += count;
            if (PluginRequest.Parse(received.AsSpan(0, length)) is { } request)
                return request;
            if (length == received.Length)
                Array.Resize(ref received, length * 2);
        }
    }

    private static byte[] Response(string status, string body)
    {
        var content = Encoding.UTF8.GetBytes(body);
        var head = $"HTTP/1.1 {status}\r\nContent-Type: application/vnd.docker.plugins.v1.2+json\r\n"
            + $"Content-Length: {content.Length}\r\nConnection: close\r\n\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. content];
    }
}
