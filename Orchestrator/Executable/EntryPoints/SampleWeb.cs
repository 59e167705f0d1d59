using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace Orchestrator.Executable.EntryPoints;

/// <summary><c>swarmnet sample web</c>: a demo server that needs no image and responds with its task's name.</summary>
/// <remarks>Plain sockets start fast and use little memory, so that hundreds fit on a small host.</remarks>
public static class SampleWeb
{
    private const string DefaultPort = "8080";
    private const int MaxRequestBytes = 16 << 10;
    private const int MaxConnections = 1024;
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Serves until SIGTERM or SIGINT; then the exit code is 0.</summary>
    public static async Task<int> RunAsync(string? portFlag, TextWriter output)
    {
        var defaultPort = Environment.GetEnvironmentVariable("PORT") is { Length: > 0 } text ? text : DefaultPort;
        if (!ushort.TryParse(portFlag ?? defaultPort, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            await output.WriteLineAsync("usage: swarmnet sample web [--port 0-65535]");
            return 2;
        }

        using var stop = new CancellationTokenSource();
        using var terminate = PosixSignals.Handle(PosixSignal.SIGTERM, stop.Cancel);
        using var interrupt = PosixSignals.Handle(PosixSignal.SIGINT, stop.Cancel);
        try
        {
            await ServeAsync(port, output, stop.Token);
            return 0;
        }
        catch (SocketException e)
        {
            await output.WriteLineAsync($"cannot listen on port {port}: {e.Message}");
            return 1;
        }
    }

    internal static async Task ServeAsync(int port, TextWriter output, CancellationToken ct)
    {
        using var listener =
            new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = true };
        listener.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
        listener.Listen(512);
        var bound = ((IPEndPoint)listener.LocalEndPoint!).Port;
        output.WriteLine($"listening on http://0.0.0.0:{bound}");
        await output.FlushAsync(ct);

        using var connectionLimit = new SemaphoreSlim(MaxConnections);
        var handlers = new HashSet<Task>();
        try
        {
            while (true)
            {
                await connectionLimit.WaitAsync(ct);
                handlers.RemoveWhere(handler => handler.IsCompleted);
                handlers.Add(HandleAsync(await listener.AcceptAsync(ct), connectionLimit, ct));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(handlers);
        }
    }

    private static async Task HandleAsync(Socket socket, SemaphoreSlim connectionLimit, CancellationToken ct)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            using (socket)
            {
                socket.NoDelay = true;
                var buffer = new byte[MaxRequestBytes];
                var buffered = 0;
                while (true)
                {
                    idle.CancelAfter(IdleTimeout);
                    var read = await socket.ReceiveAsync(buffer.AsMemory(buffered), idle.Token);
                    buffered += read;
                    if (read == 0 || !await RespondAsync(socket, buffer, buffered, idle.Token))
                        return;
                    buffered = buffer.AsSpan(0, buffered).IndexOf("\r\n\r\n"u8) < 0 ? buffered : 0;
                }
            }
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The client disconnected or timed out, or the server is stopping.
        }
        finally
        {
            connectionLimit.Release();
        }
    }

    /// <returns>whether the connection may be used again</returns>
    private static async Task<bool> RespondAsync(Socket socket, byte[] buffer, int buffered, CancellationToken ct)
    {
        if (buffer.AsSpan(0, buffered).IndexOf("\r\n\r\n"u8) < 0)
            return buffered < buffer.Length;
        var request = Encoding.ASCII.GetString(buffer, 0, buffered);
        var line = request[..request.IndexOf("\r\n", StringComparison.Ordinal)].Split(' ');
        var keepAlive = line is [_, _, "HTTP/1.1"]
            && !request.Contains("connection: close", StringComparison.OrdinalIgnoreCase)
            && line[0] is "GET" or "HEAD";
        var (status, body) = Page(line is [_, var path, ..] ? path : "");
        var head = $"HTTP/1.1 {status}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: "
            + $"{Encoding.UTF8.GetByteCount(body)}\r\nConnection: {(keepAlive ? "keep-alive" : "close")}\r\n\r\n";
        await socket.SendAsync(Encoding.UTF8.GetBytes(line[0] == "HEAD" ? head : head + body), ct);
        return keepAlive;
    }

    private static (string Status, string Body) Page(string path) => path.Split('?')[0] switch
    {
        "/healthz" => ("200 OK", "ok\n"),
        "/" => ("200 OK", $"Hello from {Environment.MachineName} task {TaskName()}\n"),
        _ => ("404 Not Found", "not found: try / or /healthz\n"),
    };

    private static string TaskName() =>
        Environment.GetEnvironmentVariable("SWARMNET_TASK_NAME")
        ?? Environment.GetEnvironmentVariable("HOSTNAME")
        ?? Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
}
