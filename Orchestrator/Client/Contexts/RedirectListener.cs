using System.Collections.Specialized;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Web;

namespace Orchestrator.Client.Contexts;

/// <summary>Receives the browser's redirect from an identity provider on a loopback port (RFC 8252).</summary>
internal sealed class RedirectListener : IDisposable
{
    private const string Route = "/callback";
    private const int MaxRequestBytes = 64 * 1024;

    /// <summary>Browsers open spare connections, and send nothing on them.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private readonly TcpListener _listener;

    /// <param name="port">0 for any free one</param>
    public RedirectListener(int port)
    {
        _listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            _listener.Start();
        }
        catch (SocketException e)
        {
            _listener.Dispose();
            throw new CliException(
                ExitCode.Failed, $"cannot listen on 127.0.0.1:{port}: {e.Message}", null,
                "Use another --port, or --device.");
        }
    }

    public string Url => $"http://{_listener.LocalEndpoint}{Route}";

    /// <returns>the query of the first request that has this state; any local program can send others</returns>
    public async Task<NameValueCollection> ReceiveAsync(string state, TimeProvider clock, CancellationToken ct)
    {
        while (true)
        {
            using var connection = await _listener.AcceptTcpClientAsync(ct);
            using var deadline = new Deadline(RequestTimeout, clock, ct);
            NameValueCollection? query = null;
            try
            {
                var stream = connection.GetStream();
                query = CallbackQuery(await ReadHeadAsync(stream, deadline.Token), state);
                await stream.WriteAsync(query is null
                    ? Response("404 Not Found", "This is not the login that swarmnet is waiting for.")
                    : Response("200 OK", "You can close this tab and return to the terminal."), deadline.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                ct.ThrowIfCancellationRequested();
            }
            if (query is not null)
                return query;
        }
    }

    public void Dispose() => _listener.Dispose();

    private static NameValueCollection? CallbackQuery(string head, string state)
    {
        if (head.Split(' ', 3) is not ["GET", var target, _] || target.Split('?', 2) is not [Route, var text])
            return null;
        var query = HttpUtility.ParseQueryString(text);
        return query["state"] == state ? query : null;
    }

    private static async Task<string> ReadHeadAsync(Stream stream, CancellationToken ct)
    {
        var (buffer, length) = (new byte[MaxRequestBytes], 0);
        while (length < buffer.Length && buffer.AsSpan(0, length).IndexOf("\r\n\r\n"u8) < 0)
        {
            var count = await stream.ReadAsync(buffer.AsMemory(length), ct);
            if (count <= 0)
                break;
            length += count;
        }
        return Encoding.ASCII.GetString(buffer, 0, length);
    }

    private static byte[] Response(string status, string text) => Encoding.ASCII.GetBytes(
        $"HTTP/1.1 {status}\r\nContent-Type: text/plain\r\nContent-Length: {text.Length}\r\n"
        + $"Cache-Control: no-store\r\nConnection: close\r\n\r\n{text}");
}
