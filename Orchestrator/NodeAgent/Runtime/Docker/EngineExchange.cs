using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Docker.DotNet;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>One HTTP request on its own connection to the engine. HttpClient can neither half-close an upgraded
/// connection, nor read a response while the request body is still being sent.</summary>
internal sealed class EngineExchange(EngineClient client, NetworkStream stream) : IDisposable
{
    private const int MaxHeadBytes = 32 * 1024;
    private const int MaxErrorBytes = 8 * 1024;

    private string[] _head = [];

    /// <summary>For the rest of the request's body, and for the response's body.</summary>
    public NetworkStream Stream { get; } = stream;

    /// <param name="path">the API path, with its query</param>
    /// <param name="headers">whole lines</param>
    /// <param name="body">in ASCII</param>
    public static async Task<EngineExchange> SendAsync(
        EngineClient client, HttpMethod method, string path, string[] headers, string body, CancellationToken ct)
    {
        var version = await client.NegotiateAsync(ct);
        var exchange = new EngineExchange(client, await client.ConnectAsync(ct));
        string[] lines = [$"{method} /v{version}/{path} HTTP/1.1", "Host: docker", .. headers, "", body];
        try
        {
            await exchange.Stream.WriteAsync(Encoding.ASCII.GetBytes(string.Join("\r\n", lines)), ct);
            return exchange;
        }
        catch
        {
            exchange.Dispose();
            throw;
        }
    }

    /// <summary>Reads no byte beyond the head of the response.</summary>
    public async Task<HttpStatusCode> ReadStatusAsync(CancellationToken ct)
    {
        var head = new byte[MaxHeadBytes];
        var length = 0;
        try
        {
            while (length < head.Length && !head.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
                await Stream.ReadExactlyAsync(head.AsMemory(length++, 1), ct);
        }
        catch (IOException e)
        {
            throw client.ConnectionLost(e);
        }
        _head = Encoding.ASCII.GetString(head, 0, length).Split("\r\n");
        return _head[0].Split(' ') is [_, var code, ..]
            && int.TryParse(code, CultureInfo.InvariantCulture, out var status)
            ? (HttpStatusCode)status
            : throw EngineFailures.Unparsable(client.Endpoint, null);
    }

    /// <summary>Like <see cref="ReadStatusAsync"/>, for requests that the engine responds to immediately.</summary>
    public async Task<HttpStatusCode> ReadStatusInTimeAsync(TimeProvider time, CancellationToken ct)
    {
        try
        {
            return await ReadStatusAsync(ct).WaitAsync(client.ResponseTimeout, time, ct);
        }
        catch (TimeoutException)
        {
            throw EngineFailures.TimedOut(client.Endpoint, client.ResponseTimeout);
        }
    }

    public string? Header(string name) =>
        Array.Find(_head, line => line.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase))?[(name.Length + 1)..]
            .Trim();

    public async Task<RuntimeException> ReadErrorResponseAsync(HttpStatusCode status, CancellationToken ct)
    {
        _ = int.TryParse(Header("Content-Length"), CultureInfo.InvariantCulture, out var length);
        var body = new byte[Math.Clamp(length, 0, MaxErrorBytes)];
        var count = await Stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, ct);
        return EngineFailures.FromApiError(new DockerApiException(status, Encoding.UTF8.GetString(body, 0, count)));
    }

    public void Dispose() => Stream.Dispose();
}
