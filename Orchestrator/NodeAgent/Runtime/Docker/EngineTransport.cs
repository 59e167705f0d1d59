using Docker.DotNet;
using Docker.DotNet.NativeHttp;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// HTTP over the engine's Unix socket, using the .NET handler. The client library's own handler opens a connection
/// per call, uses the host's proxy, and reports a cancelled call as a failure.
/// </summary>
internal static class EngineTransport
{
    /// <summary>A placeholder: a URL needs a host name, but the engine ignores it.</summary>
    public static Uri Address { get; } = new("http://docker/");

    /// <param name="api">null selects the engine's latest API version</param>
    public static DockerClient CreateClient(DockerEndpoint endpoint, Version? api) => new DockerClientBuilder()
        .WithEndpoint(Address)
        .WithApiVersion(api)
        .WithTimeout(Timeout.InfiniteTimeSpan) // each call has its own timeout
        .WithTransportOptions(new NativeHttpTransportOptions
        {
            ConfigureHandler = handler => Configure(handler, endpoint),
        })
        .Build();

    public static HttpClient CreateHttp(DockerEndpoint endpoint)
    {
        var handler = new SocketsHttpHandler();
        Configure(handler, endpoint);
        handler.PooledConnectionLifetime = TimeSpan.Zero; // EngineShutdown relies on a new connection
        return new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    private static void Configure(SocketsHttpHandler handler, DockerEndpoint endpoint)
    {
        handler.ConnectCallback = (_, ct) => endpoint.ConnectAsync(ct);
        handler.UseProxy = false;
        handler.UseCookies = false;
        handler.AllowAutoRedirect = false;
        handler.MaxConnectionsPerServer = int.MaxValue; // each followed log has one
        handler.PooledConnectionIdleTimeout = TimeSpan.FromSeconds(15);
        handler.MaxResponseDrainSize = 0; // an abandoned stream has no end: close its socket at once
    }
}
