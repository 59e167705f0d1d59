using System.Text;
using DotNext.Buffers;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Streams log lines. Sends the headers at once, batches the lines, and flushes before waiting.</summary>
/// <param name="search">null selects all lines; TTY output has no lines and cannot be searched</param>
internal sealed class LogResponse(
    HttpContext http, StateStore store, LogFrameFormat format, LogSearch? search, bool follow)
{
    private const string FramedType = "application/vnd.docker.multiplexed-stream";
    private const string RawType = "application/vnd.docker.raw-stream";
    private const int MaxProblems = 10;
    private const int BatchBytes = 64 * 1024;

    private readonly List<string> _problems = [];

    public async Task SendAsync(IAsyncEnumerable<LogLine> lines, CancellationToken ct)
    {
        var typed = (http.Features.Get<RequestVersion>()?.Minor ?? ApiVersions.Newest) >= ApiVersions.TypedLogs;
        await Respond.BeginAsync(http, format.Framed && typed ? FramedType : RawType);
        using var buffer = new PoolingArrayBufferWriter<byte>();
        await using var source = (format.Framed ? LongLines.JoinAsync(lines, ct) : lines).GetAsyncEnumerator(ct);
        while (await NextAsync(source, buffer, ct))
            if (search?.Matches(source.Current) != false)
                Write(buffer, source.Current);
        // Docker's error frame has no fields, so clients recognize this one by its prefix.
        if (_problems.Count > 0 && format.Framed)
            LogFrame.WriteError(buffer, $"incomplete log: {string.Join("; ", _problems)}");
        await FlushAsync(buffer, ct);
    }

    private async ValueTask<bool> NextAsync(
        IAsyncEnumerator<LogLine> source, BufferWriter<byte> buffer, CancellationToken ct)
    {
        var next = source.MoveNextAsync().AsTask();
        if (next.IsCompleted && buffer.WrittenMemory.Length < BatchBytes)
            return await next;
        try
        {
            await FlushAsync(buffer, ct);
        }
        finally
        {
            // An enumerator must not be disposed while MoveNextAsync is pending.
            if (ct.IsCancellationRequested)
                await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        return await next;
    }

    /// <summary>An error frame makes the client exit, so errors come last. When following, they go to stderr.</summary>
    private void Write(BufferWriter<byte> buffer, LogLine line)
    {
        var state = store.Current;
        var task = state.Task(line.TaskId);
        if (format.NamesContainers && line.Container.Length == 0 && task is not null)
            line = line with { Container = ContainerChoice.MainName(state, task) };
        if (line.Stream != LogStream.System)
            LogFrame.Write(buffer, line, task, format);
        else if (follow)
            LogFrame.Write(buffer, line with { Stream = LogStream.Stderr }, task, format);
        else if (_problems.Count < MaxProblems)
            _problems.Add($"{NameOf(state, task, line)}: {Encoding.UTF8.GetString(line.Text.Span).TrimEnd('\n')}");
    }

    private static string NameOf(StateSnapshot state, ServiceTask? task, LogLine line)
    {
        if (task is null)
            return $"task {line.TaskId}";
        return state.Node(task.NodeId) is { } node
            ? $"{state.NameOf(task)} on {node.Description.Hostname}"
            : state.NameOf(task);
    }

    private async Task FlushAsync(BufferWriter<byte> buffer, CancellationToken ct)
    {
        if (buffer.WrittenMemory.IsEmpty)
            return;
        await http.Response.BodyWriter.WriteAsync(buffer.WrittenMemory, ct);
        buffer.Clear(reuseBuffer: true);
    }
}
