using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.WebSockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orchestrator.Core.Access;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>WebSockets into a task. Without an upgrade, each route responds with the task that it would use.</summary>
internal sealed partial class TaskAccessEndpoints(ApiContext context)
{
    public const string ExecKind = "exec";

    private const string Prefix = "/swarmnet/v1/tasks/{id}";

    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(20);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet($"{Prefix}/exec", Serve(TaskAccessRequests.Exec)).Requires(Verb.Create, ExecKind);
        routes.MapGet($"{Prefix}/exec-new", WithWebSockets(ServeInNewTaskAsync)).Requires(Verb.Create, ExecKind);
        routes.MapPost($"{Prefix}/exec-new", StartDetachedAsync).Requires(Verb.Create, ExecKind);
        routes.MapGet($"{Prefix}/download", Serve(TaskAccessRequests.Download)).Requires(Verb.Read, "task-archive");
        routes.MapGet($"{Prefix}/upload", Serve(TaskAccessRequests.Upload)).Requires(Verb.Update, "task-archive");
        routes.MapGet($"{Prefix}/port-forward", Serve(TaskAccessRequests.Port)).Requires(Verb.Create, "port-forward");
    }

    /// <summary>Over HTTP/2, a browser opens a WebSocket with an extended CONNECT request (RFC 8441).</summary>
    public void MapHttp2Exec(IEndpointRouteBuilder routes) => routes
        .MapMethods($"{Prefix}/exec", [HttpMethods.Connect], Serve(TaskAccessRequests.Exec))
        .Requires(Verb.Create, ExecKind);

    /// <summary>Only these routes have the middleware, so that it costs other requests nothing.</summary>
    private static RequestDelegate WithWebSockets(RequestDelegate serve) =>
        new WebSocketMiddleware(serve, Options.Create(new WebSocketOptions()), NullLoggerFactory.Instance).Invoke;

    private RequestDelegate Serve(Func<TaskId, ReadOnlyMemory<byte>, StreamRequest> read) =>
        WithWebSockets(http => ServeAsync(http, read));

    private async Task ServeAsync(HttpContext http, Func<TaskId, ReadOnlyMemory<byte>, StreamRequest> read)
    {
        var manager = RequireManager(http);
        var state = manager.State;
        var container = http.Argument(ContainerChoice.Parameter);
        var task = TaskTargets.Find(state, http.RouteText("id"), container);
        manager.Audit?.Name = TaskTargets.NameOf(state, task);
        ServicePrivileges.RequireTaskAccess(manager, state, task);
        var selected = ContainerChoice.IsPodContainer(state, task, container) ? container : "";
        if (!http.WebSockets.IsWebSocketRequest)
        {
            var target = new TaskTargetDto { Id = task.Key, Name = TaskTargets.NameOf(state, task) };
            await Respond.JsonAsync(http, target, TaskAccessJson.Wire.TaskTargetDto);
            return;
        }
        using var socket = await AcceptAsync(http, task.Key);
        await new TaskSocket(socket, manager).ServeAsync(
            json => Task.FromResult((task.NodeId!.Value, Select(selected, read(task.Id, json)))), http.RequestAborted);
    }

    private async Task ServeInNewTaskAsync(HttpContext http)
    {
        var (manager, target, ct) = (RequireManager(http), http.RouteText("id"), http.RequestAborted);
        await using var job = OneOffJob.Plan(manager, target, context.Node.Status.NodeId!.Value);
        if (!http.WebSockets.IsWebSocketRequest)
        {
            await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
            return;
        }
        using var socket = await AcceptAsync(http, $"{target} (new)");
        await new TaskSocket(socket, manager) { Greeting = job.Warning ?? "" }.ServeAsync(StartAsync, ct);

        async Task<(NodeId, StreamRequest)> StartAsync(ReadOnlyMemory<byte> json)
        {
            var dto = TaskAccessRequests.ReadExec(json);
            var request = TaskAccessRequests.Exec(default, dto);
            if (dto.WithEntrypoint)
                request = ExecEntrypoint.AddTo(request, job.Source);
            var task = await job.StartAsync(ct);
            return (task.NodeId!.Value, request with { TaskId = task.Id });
        }
    }

    private async Task StartDetachedAsync(HttpContext http)
    {
        var manager = RequireManager(http);
        var command =
            TaskAccessRequests.Detached(await RequestBody.ReadAsync(http, TaskAccessJson.Wire.ExecRequestDto));
        await using var job = OneOffJob.Plan(manager, http.RouteText("id"), context.Node.Status.NodeId!.Value, command);
        var started = await job.StartDetachedAsync(http.RequestAborted);
        await Respond.JsonAsync(http, StatusCodes.Status201Created, started, TaskAccessJson.Wire.DetachedCommandDto);
    }

    /// <summary>The same-origin policy does not cover WebSockets: any site could reach the loopback port.</summary>
    private ManagerContext RequireManager(HttpContext http)
    {
        if (!HasCredential(http) && http.Request.Headers.Origin.Count > 0)
            throw ApiException.Forbidden("browsers can reach tasks only through the web UI");
        return context.RequireManager(http);
    }

    private static bool HasCredential(HttpContext http) =>
        http.Features.Get<WebUiToken>() is not null || http.IsFromUser();

    private static Task<WebSocket> AcceptAsync(HttpContext http, string task)
    {
        if (!http.WebSockets.WebSocketRequestedProtocols.Contains(TaskAccessJson.Protocol))
            throw ApiException.Bad($"the WebSocket must request the subprotocol {TaskAccessJson.Protocol}");
        var logger = http.RequestServices.GetRequiredService<ILoggerFactory>().For("Api.Tasks.TaskAccessEndpoints");
        LogAccess(logger, task, Caller.Of(http).Name, http.RequiredPermission());
        StreamingBody.Allow(http);
        return http.WebSockets.AcceptWebSocketAsync(new WebSocketAcceptContext
        {
            SubProtocol = TaskAccessJson.Protocol,
            KeepAliveInterval = PingInterval,
            // Other clients are local: their loss is noticed anyway, and a suspended one keeps its command.
            KeepAliveTimeout = HasCredential(http) ? PingInterval * 2 : Timeout.InfiniteTimeSpan,
        });
    }

    /// <summary>A forwarded port needs no container, because all containers share the task's network.</summary>
    private static StreamRequest Select(string container, StreamRequest request) => request switch
    {
        ExecStreamRequest exec => exec with { Container = container },
        CopyStreamRequest copy => copy with { Container = container },
        _ => request,
    };

    /// <summary>Omits the request, whose arguments and variables may hold secrets.</summary>
    [LoggerMessage(LogLevel.Information, "Access to task {Task} by {Caller}: {Permission}")]
    private static partial void LogAccess(ILogger logger, string task, string caller, Permission? permission);
}
