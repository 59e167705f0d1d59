using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

/// <summary>The manager side of the agent protocol on a real socket. The test scripts the responses.</summary>
internal sealed class ScriptedManager : IAsyncDisposable
{
    private readonly Channel<RunningManager> _sessions = Channel.CreateBounded<RunningManager>(100);
    private readonly WebApplication _app;
    private int _refused;

    private ScriptedManager(WebApplication app) => _app = app;

    public string Address { get; private set; } = "";

    public SessionSettings Settings { get; set; } = new();

    /// <summary>Handles the other paths: join, renew, leave, CA.</summary>
    public Func<HttpContext, Task> Other { get; set; } = context =>
    {
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    };

    /// <summary>When not null, sessions are refused with this status.</summary>
    public int? Refusal { get; set; }

    /// <summary>The leader hint sent with a refusal; null: no hint.</summary>
    public string? Leader { get; set; }

    /// <summary>The number of refused sessions.</summary>
    public int Refused => Volatile.Read(ref _refused);

    public static async Task<ScriptedManager> StartAsync(NodeIdentity identity)
    {
        var port = ReservedPort.Next(); // agents keep calling a manager that has stopped
        var builder = TestServer.CreateBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(1));
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.UseHttps(new TlsHandshakeCallbackOptions
            {
                OnConnection = _ => ValueTask.FromResult(
                    TlsPolicy.ForServer(identity, TimeProvider.System, _ => { })),
            });
        }));
        var manager = new ScriptedManager(builder.Build());
        manager._app.Run(manager.ServeAsync);
        await manager._app.StartAsync();
        manager.Address = $"127.0.0.1:{port}";
        return manager;
    }

    /// <summary>The next session that an agent opens. Its settings are already sent.</summary>
    public async Task<RunningManager> SessionAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        return await _sessions.Reader.ReadAsync(limit.Token);
    }

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private async Task ServeAsync(HttpContext context)
    {
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()!.MinDataRate = null;
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = null;
        if (context.Request.Path == ClusterPaths.Session)
            await ServeSessionAsync(context);
        else
            await Other(context);
    }

    private async Task ServeSessionAsync(HttpContext context)
    {
        if (Refusal is { } status)
        {
            Interlocked.Increment(ref _refused);
            context.Response.StatusCode = status;
            if (Leader is not null)
                context.Response.Headers[ClusterPaths.LeaderHeader] = Leader;
            await context.Response.WriteAsync("not now");
            return;
        }
        var session = new RunningManager(context) { Greeting = Settings };
        await session.SendAsync(session.Greeting);
        await _sessions.Writer.WriteAsync(session);
        await session.ListenAsync();
    }
}

/// <summary>The manager side of one agent session.</summary>
internal sealed class RunningManager(HttpContext context)
{
    private readonly Channel<AgentMessage> _received = Channel.CreateBounded<AgentMessage>(10_000);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _close = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public PeerIdentity? Peer { get; } = PeerIdentity.Of(context.Connection.ClientCertificate);

    /// <summary>The first message sent to the agent.</summary>
    public required SessionSettings Greeting { get; init; }

    /// <summary>Completes when the session ends.</summary>
    public Task Ended => _ended.Task;

    public async Task SendAsync(ManagerMessage message) =>
        await FrameStream.WriteFrameAsync(context.Response.Body, message, CancellationToken.None);

    /// <summary>Receives the next matching message and skips the others.</summary>
    public async Task<T> HearAsync<T>(Func<T, bool>? wanted = null) where T : AgentMessage
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while (true)
        {
            if (await _received.Reader.ReadAsync(limit.Token) is T message && wanted?.Invoke(message) != false)
                return message;
        }
    }

    /// <summary>Reads and acknowledges reports until one has the task in this state.</summary>
    public async Task<TaskStatus> HearAsync(TaskId task, TaskState state)
    {
        while (true)
        {
            var report = await HearAsync<AgentStatusReport>();
            await SendAsync(new StatusAck { Number = report.Number });
            var status = report.Updates.FirstOrDefault(update => update.TaskId == task)?.Status;
            if (status?.State == state)
                return status;
        }
    }

    /// <summary>Drops the connection, as a manager crash would.</summary>
    public void Abort() => context.Abort();

    /// <summary>Closes the session gracefully.</summary>
    public void Close() => _close.TrySetResult();

    public async Task ListenAsync()
    {
        try
        {
            await Task.WhenAny(_close.Task, ReadAsync());
        }
        finally
        {
            _ended.TrySetResult();
        }
    }

    private async Task ReadAsync()
    {
        try
        {
            while (await FrameStream.ReadFrameAsync<AgentMessage>(
                context.Request.Body, 1 << 24, context.RequestAborted) is { } message)
                await _received.Writer.WriteAsync(message);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The agent is gone; the test waits for Ended.
        }
    }
}
