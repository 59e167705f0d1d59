using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Logs;

/// <summary>Opens an upload for each log request that a version 0.2 manager sends in the agent's session.</summary>
internal sealed partial class LogStreams(AgentContext agent, RunnerTable runners)
{
    /// <summary>Requests above MaxStreams get an error. Above MaxStreams times this factor, they are ignored.</summary>
    private const int OverloadFactor = 2;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, OpenStream> _streams = new(StringComparer.Ordinal);
    private readonly ILogger _log = agent.Loggers.For("Agents.Sessions.LogStreams");
    private bool _closed;

    public void Open(LogRequest request, ManagerConnection connection)
    {
        lock (_lock)
        {
            if (_closed || _streams.ContainsKey(request.RequestId))
                return;
            if (_streams.Count >= agent.Options.MaxStreams * OverloadFactor)
            {
                LogTooMany(_streams.Count, request.RequestId);
                return;
            }
            var reader = _streams.Count < agent.Options.MaxStreams ? new TaskLogReader(agent, runners) : null;
            var cancel = new CancellationTokenSource();
            var call = new LogCall(request, connection, reader, agent.Clock);
            _streams.Add(request.RequestId, new OpenStream(cancel, RunAsync(call, cancel)));
        }
    }

    public void Cancel(string requestId)
    {
        lock (_lock)
            _streams.GetValueOrDefault(requestId)?.Cancel.CancelSoon();
    }

    public async Task CloseAsync()
    {
        Task[] work;
        lock (_lock)
        {
            _closed = true;
            foreach (var stream in _streams.Values)
                stream.Cancel.CancelSoon();
            work = [.. _streams.Values.Select(stream => stream.Work)];
        }
        await Task.WhenAll(work);
    }

    private async Task RunAsync(LogCall call, CancellationTokenSource cancel)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await call.RunAsync(agent.Now, cancel.Token);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
        }
        catch (Exception e)
        {
            LogFailed(call.RequestId, e);
        }
        finally
        {
            lock (_lock)
                _streams.Remove(call.RequestId);
            cancel.Dispose();
        }
    }

    private sealed record OpenStream(CancellationTokenSource Cancel, Task Work);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "{Limit} log streams are already open: ignoring request {Request}")]
    private partial void LogTooMany(int limit, string request);

    [LoggerMessage(Level = LogLevel.Debug, Message = "log stream {Request} ended early")]
    private partial void LogFailed(string request, Exception e);
}

/// <summary>One HTTP call that carries the lines of one log request.</summary>
/// <param name="reader">null if too many streams are already open</param>
internal sealed class LogCall(
    LogRequest request, ManagerConnection connection, TaskLogReader? reader, TimeProvider clock)
{
    private Task _upload = Task.CompletedTask; // writes the request's body, once the connection asks for it

    public string RequestId => request.RequestId;

    /// <summary>Runs until the logs end or the manager ends the call. Cancellation stops the upload first, and the read
    /// of the response only after that.</summary>
    public async Task RunAsync(DateTimeOffset now, CancellationToken ct)
    {
        using var stopUpload = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var stopResponse = new CancellationTokenSource(); // cancelled by WriteBodyAsync
        var path = $"{ClusterPaths.Logs}/{Uri.EscapeDataString(request.RequestId)}";
        try
        {
            using var response = await connection.OpenAsync(path, StartUpload, EndAsync, ct);
            // The response headers may arrive early. The manager has read everything only when its response ends.
            await using var body = await response.Content.ReadAsStreamAsync(stopResponse.Token);
            await body.CopyToAsync(Stream.Null, stopResponse.Token);
        }
        finally
        {
            await EndAsync();
        }

        Task StartUpload(Stream stream, CancellationToken closedByManager) => _upload = PushContent.WriteBodyAsync(
            token => WriteAsync(stream, token), stopResponse, closedByManager, stopUpload.Token);

        async Task EndAsync()
        {
            await stopUpload.CancelAsync();
            await _upload.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Task WriteAsync(Stream stream, CancellationToken stopWriting) => LogSender.SendAsync(
            stream, new LogStreamRequest { Tasks = request.Tasks, Options = request.Options },
            (task, lines, token) => ReadAsync(task, lines, now, token), clock, stopWriting);
    }

    private async Task ReadAsync(TaskId task, ChannelWriter<LogLine> lines, DateTimeOffset now, CancellationToken ct)
    {
        if (reader is not null)
            await reader.ReadAsync(task, request.Options, lines, ct);
        else
            await lines.WriteAsync(TaskLogReader.Notice(task, "this node has too many open log streams", now), ct);
    }
}
