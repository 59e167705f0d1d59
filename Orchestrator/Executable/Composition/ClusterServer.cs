using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.Core.Access;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Executable.Composition;

/// <summary>The server on the cluster port: HTTP/2 over mutual TLS 1.3.</summary>
internal sealed class ClusterServer(WebApplication application, IPEndPoint endPoint) : IAsyncDisposable
{
    private const int MaxConnections = 20_000;

    public IPEndPoint EndPoint => endPoint;

    /// <exception cref="IOException">the address cannot be listened on</exception>
    public static async Task<ClusterServer> StartAsync(
        IPEndPoint listen, LiveIdentity identity, HostContext context, Action<IEndpointRouteBuilder> map)
    {
        var logger = context.Logging.For("Roles.ClusterServer");
        ListenOptions? bound = null;
        var application = WebServer.Create(context.Logging, new ClusterAuthenticator(), kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Listen(listen, options =>
            {
                bound = options;
                ClusterPort.Listen(options, identity, context.Time, logger);
            });
        }, isOnlyHttp2: true);
        ClusterCall.UsePipeline(application);
        map(application);
        await application.StartAsync(cause => new IOException($"cannot listen on {listen}: {cause.Message} Choose "
            + "another address with --listen-addr, or stop the process that uses this address.", cause));
        return new ClusterServer(application, bound!.IPEndPoint!);
    }

    public ValueTask DisposeAsync() => WebServer.ShutDownAsync(application);
}
