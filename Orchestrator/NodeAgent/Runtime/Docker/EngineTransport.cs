using Docker.DotNet;
using Docker.DotNet.NativeHttp;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// HTTP over an engine's unix socket, by the framework's handler: the package's own for such sockets makes a connection
/// for each call, goes through the host's proxy, and turns a cancelled call into a failed one.
/// </summary>
internal static class EngineTransport
{
    /// <summary>A URL names a host; whoever listens at the socket does not care which.</summary>
    public static Uri Address { get; } = new("http://docker/");

    /// <param name="api">null: the engine's own newest</param>
    public static DockerClient CreateClient(DockerEndpoint endpoint, Version? api) => new DockerClientBuilder()
        .WithEndpoint(Address)
        .WithApiVersion(api)
        .WithTimeout(Timeout.InfiniteTimeSpan) // each call brings its own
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
