using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>What the backend saw of a request.</summary>
/// <param name="Headers">names are in lower case</param>
internal sealed record BackendEcho(string Task, string Peer, Dictionary<string, string> Headers)
{
    public bool IsProxied => IPNetwork.Parse("169.254.0.0/18").Contains(IPAddress.Parse(Peer));
}

/// <summary>The server in <c>Testdata/networks/http_backend.py</c>, and its clients.</summary>
internal static class HttpBackend
{
    public const int Port = 8080;

    public static string[] Command =>
        ["/usr/bin/python3", Path.Combine(AppContext.BaseDirectory, "Testdata", "networks", "http_backend.py")];

    /// <summary>A client that connects to this address whatever host a URL names, once for each request.</summary>
    /// <param name="trusts">checks the server's certificate; null accepts any</param>
    public static HttpClient ClientOf(this NetworkSpace from, string address, Func<X509Certificate2, bool>? trusts = null) =>
        new(new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            PooledConnectionLifetime = TimeSpan.Zero,
            SslOptions =
            {
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    certificate is X509Certificate2 presented && trusts?.Invoke(presented) != false,
            },
            ConnectCallback = async (context, ct) =>
            {
                var server = new IPEndPoint(IPAddress.Parse(address), context.DnsEndPoint.Port);
                var socket = from.Tcp(server.AddressFamily);
                try
                {
                    await socket.ConnectAsync(server, ct);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            },
        })
        { Timeout = Eventually.Patience };

    /// <exception cref="HttpRequestException">the connection fails, or the status is not 2xx</exception>
    public static async Task<string> FetchAsync(this NetworkSpace from, string address, string url)
    {
        using var client = from.ClientOf(address);
        return await client.GetStringAsync(new Uri(url));
    }

    /// <summary>Like <see cref="FetchAsync"/>, but no proxy retries the request on another task.</summary>
    public static async Task<string> PostAsync(this NetworkSpace from, string address, string url)
    {
        using var client = from.ClientOf(address);
        using var body = new StringContent("once");
        using var response = await client.PostAsync(new Uri(url), body);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <inheritdoc cref="FetchAsync"/>
    public static async Task<BackendEcho> EchoAsync(this NetworkSpace from, string address, string url) =>
        JsonSerializer.Deserialize<BackendEcho>(await from.FetchAsync(address, url))!;

    public static Task<BackendEcho> WaitProxiedAsync(this NetworkSpace from, string address, string url) =>
        Eventually.Get($"a proxied response for {url} at {address}", () => from.EchoAsync(address, url), echo => echo.IsProxied);

    /// <returns>null if the connection is accepted</returns>
    public static async Task<SocketError?> ConnectErrorAsync(this NetworkSpace from, string address, int port)
    {
        var server = new IPEndPoint(IPAddress.Parse(address), port);
        using var socket = from.Tcp(server.AddressFamily);
        using var limit = new CancellationTokenSource(Eventually.Patience);
        try
        {
            await socket.ConnectAsync(server, limit.Token);
            return null;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    /// <returns>the reply to the message</returns>
    public static async Task<string> RoundTripAsync(this ClientWebSocket socket, string message)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        await socket.SendAsync(Encoding.UTF8.GetBytes(message), WebSocketMessageType.Text, true, limit.Token);
        var reply = new byte[125];
        return Encoding.UTF8.GetString(reply, 0, (await socket.ReceiveAsync(reply, limit.Token)).Count);
    }
}
