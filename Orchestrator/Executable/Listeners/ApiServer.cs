using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.Listeners;

/// <summary>Serves the API on the host's socket, the sockets for tasks, and optional loopback ports.</summary>
internal sealed class ApiServer(WebApplication application, string socketPath) : IAsyncDisposable
{
    /// <summary>Owner and group only, because access to the socket gives control of the host.</summary>
    private const UnixFileMode SocketMode = UnixFileMode.UserRead | UnixFileMode.UserWrite
        | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <exception cref="OptionException">an address cannot be listened on</exception>
    public static async Task<ApiServer> StartAsync(HostContext context, ApiContext api, ApiSockets sockets)
    {
        var path = context.Options.SocketPath;
        var tasks = new TaskTransport(context.TaskListeners, context.Logging.For("Hosting.TaskTransport"));
        var application = WebServer.Create(context.Logging, new ApiAuthenticator(api), kestrel =>
        {
            WebServer.ApplyLimits(kestrel.Limits);
            kestrel.ListenUnixSocket(path, Serve(ApiSocketKind.Daemon));
            foreach (var (socket, kind) in sockets.ForTasks)
                kestrel.ListenUnixSocket(socket, Serve(kind));
            kestrel.Listen(tasks.EndPoint, Serve(ApiSocketKind.InspectTask));
            foreach (var endPoint in context.Options.TcpHosts)
                kestrel.Listen(endPoint, Serve(ApiSocketKind.Daemon));
        }, sockets.Bind, transport: tasks);
        api.HasOpenPort = !context.Options.TcpHosts.IsEmpty;
        ApiApplication.Map(application, api, context.Time);
        try
        {
            await application.StartAsync();
            File.SetUnixFileMode(path, SocketMode);
        }
        catch (Exception exception) when (exception is IOException or SocketException or UnauthorizedAccessException)
        {
            await application.DisposeAsync();
            throw new OptionException($"cannot serve the API: {exception.Message}");
        }
        return new ApiServer(application, path);

        Action<ListenOptions> Serve(ApiSocketKind kind) => options =>
        {
            options.Protocols = HttpProtocols.Http1;
            options.Use(RawConnection.Middleware(kind, context.Time));
        };
    }

    public async ValueTask DisposeAsync()
    {
        await WebServer.ShutDownAsync(application);
        File.Delete(socketPath);
    }
}
