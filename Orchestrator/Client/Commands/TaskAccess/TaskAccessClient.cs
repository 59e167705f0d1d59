using System.Net.WebSockets;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Commands.TaskAccess;

/// <summary>An open channel to a task. Disposing it before the result has arrived ends the operation.</summary>
internal sealed class TaskAccessClient : IAsyncDisposable
{
    private readonly WebSocket _socket;

    private TaskAccessClient(WebSocket socket, CancellationToken ct)
    {
        _socket = socket;
        var stream = WebSocketStream.Create(socket, WebSocketMessageType.Binary);
        Channel = new TaskChannel(stream, stream, ct);
    }

    public TaskChannel Channel { get; }

    /// <summary>The name that an upload must give the root entry of its archive.</summary>
    public string RootName { get; private set; } = "";

    public static Task<TaskAccessClient> ExecAsync(
        ApiClient api, TaskAddress target, ExecRequestDto request, CancellationToken ct) =>
        OpenAsync(api, Route(target, "exec"), request, TaskAccessJson.Wire.ExecRequestDto, ct);

    /// <param name="warn">called before the task starts</param>
    public static Task<TaskAccessClient> ExecInNewTaskAsync(
        ApiClient api, string target, ExecRequestDto request, Action<string> warn, CancellationToken ct) =>
        OpenAsync(api, Route(target, "exec-new"), request, TaskAccessJson.Wire.ExecRequestDto, ct, warn);

    /// <summary>Returns once the command has begun.</summary>
    public static Task<DetachedCommandDto> StartDetachedAsync(
        ApiClient api, string target, ExecRequestDto request, CancellationToken ct) => api.PostAsync(
        Route(target, "exec-new"), ApiBody.Of(request, TaskAccessJson.Wire.ExecRequestDto),
        TaskAccessJson.Wire.DetachedCommandDto, ct);

    public static Task<TaskAccessClient> DownloadAsync(
        ApiClient api, TaskAddress target, DownloadRequestDto request, CancellationToken ct) =>
        OpenAsync(api, Route(target, "download"), request, TaskAccessJson.Wire.DownloadRequestDto, ct);

    public static Task<TaskAccessClient> UploadAsync(
        ApiClient api, TaskAddress target, UploadRequestDto request, CancellationToken ct) =>
        OpenAsync(api, Route(target, "upload"), request, TaskAccessJson.Wire.UploadRequestDto, ct);

    public static Task<TaskAccessClient> ConnectAsync(ApiClient api, string target, int port, CancellationToken ct) =>
        OpenAsync(
            api, Route(target, "port-forward"), new PortForwardRequestDto { Port = port },
            TaskAccessJson.Wire.PortForwardRequestDto, ct);

    /// <summary>The task that a forwarded connection would reach now.</summary>
    public static Task<TaskTargetDto> FindAsync(ApiClient api, string target, CancellationToken ct) =>
        api.GetAsync(Route(target, "port-forward"), () => TaskAccessJson.Wire.TaskTargetDto, ct);

    /// <summary>Passes on the remaining frames until the exit code arrives, and returns it.</summary>
    /// <exception cref="TaskAccessException">the operation failed, or its result was lost</exception>
    public int ReadToExit(Action<TaskFrame> receive, CancellationToken ct)
    {
        while (true)
        {
            var frame = Channel.ReceiveAsync(ct).AsTask().GetAwaiter().GetResult();
            if (frame.Kind == TaskFrameKind.Exit)
                return frame.Number;
            receive(frame);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Channel.DisposeAsync();
        _socket.Dispose();
    }

    private static string Route(TaskAddress target, string operation) =>
        ApiQuery.With(Route(target.Task, operation), ("container", target.Container));

    private static string Route(string target, string operation) => target.Trim('.').Length > 0
        ? ApiQuery.Path("swarmnet/v1/tasks", target, $"/{operation}")
        : throw CliException.Usage($"\"{target}\" is not a valid service or task");

    private static async Task<string> ReadWarningAsync(WebSocket socket, CancellationToken ct)
    {
        using var reader = new StreamReader(WebSocketStream.CreateReadableMessageStream(socket));
        try
        {
            return await reader.ReadToEndAsync(ct);
        }
        catch (WebSocketException)
        {
            return ""; // the channel reports the loss of the connection
        }
    }

    private static async Task<TaskAccessClient> OpenAsync<T>(
        ApiClient api, string path, T request, JsonTypeInfo<T> type, CancellationToken ct, Action<string>? warn = null)
    {
        var socket = await api.OpenWebSocketAsync(path, TaskAccessJson.Protocol, ct);
        if (warn is not null && await ReadWarningAsync(socket, ct) is { Length: > 0 } warning)
            warn(warning);
        var client = new TaskAccessClient(socket, ct);
        try
        {
            var json = JsonSerializer.SerializeToUtf8Bytes(request, type);
            // After a failure, the channel reports the manager's reason or the loss of the connection.
            await socket.SendAsync(json, WebSocketMessageType.Text, endOfMessage: true, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            client.RootName = (await client.Channel.ReceiveAsync(ct)).Text;
            return client;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }
}
