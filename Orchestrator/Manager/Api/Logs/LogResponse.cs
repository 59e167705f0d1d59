using System.Text;
using DotNext.Buffers;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Streams log lines. Sends the headers at once, batches the lines, and flushes before waiting.</summary>
internal sealed class LogResponse(HttpContext http, ManagerContext manager, LogFrameFormat format, LogReading log)
{
    private const string FramedType = "application/vnd.docker.multiplexed-stream";
    private const string RawType = "application/vnd.docker.raw-stream";
    private const int MaxProblems = 10;
    private const int BatchBytes = 64 * 1024;

    private readonly List<string> _problems = [];
    private readonly Dictionary<TaskId, string> _details = [];

    /// <summary>The client takes an error frame about an incomplete log for a warning, and keeps reading.</summary>
    private readonly bool _framesGaps = http.Flag("gaps") && format.Framed;

    public async Task SendAsync(IAsyncEnumerable<LogLine> lines, CancellationToken ct)
    {
        var typed = (http.Features.Get<RequestVersion>()?.Minor ?? ApiVersions.Newest) >= ApiVersions.TypedLogs;
        await Respond.BeginAsync(http, format.Framed && typed ? FramedType : RawType);
        using var buffer = new PoolingArrayBufferWriter<byte>();
        await using var source = (format.Framed ? LongLines.JoinAsync(lines, ct) : lines).GetAsyncEnumerator(ct);
        while (await NextAsync(source, buffer, ct))
            if (log.Search?.Matches(source.Current) != false)
                Write(buffer, source.Current);
        if (_problems.Count > 0 && format.Framed)
            WriteGap(buffer, string.Join("; ", _problems));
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

    /// <summary>Docker's error frame has no fields, so clients recognize this one by its prefix.</summary>
    private static void WriteGap(BufferWriter<byte> buffer, string text) =>
        LogFrame.WriteError(buffer, $"incomplete log: {text}");

    /// <summary>An error frame makes Docker's client exit, so failures come last. The archive's warnings go to stderr,
    /// and so do failures when following.</summary>
    private void Write(BufferWriter<byte> buffer, LogLine line)
    {
        if (format.NamesContainers && line.Container.Length == 0)
            line = line with { Container = MainNameOf(line.TaskId) };
        if (line.Stream != LogStream.System)
            LogFrame.Write(buffer, line, DetailsOf(line.TaskId), format);
        else if (!line.IsWarning && !log.Options.Follow)
        {
            if (_problems.Count < MaxProblems)
                _problems.Add(Describe(line));
        }
        else if (_framesGaps)
            WriteGap(buffer, Describe(line));
        else if (format.Framed || line.TaskId != ArchivedLog.NoTask) // a terminal's output has no stderr
            LogFrame.Write(buffer, line with { Stream = LogStream.Stderr }, DetailsOf(line.TaskId), format);
    }

    private string MainNameOf(TaskId id) => manager.State is var state && state.Task(id) is { } task
        ? ContainerChoice.MainName(state, task)
        : log.Archived.Find(id) is { IsSidecar: false } source ? source.Container : "";

    private string DetailsOf(TaskId id)
    {
        if (!format.Details)
            return "";
        return _details.TryGetValue(id, out var details) ? details : _details[id] = NewDetails(id);
    }

    /// <summary>Adds the names that a client can no longer look up.</summary>
    private string NewDetails(TaskId id)
    {
        const string prefix = "com.docker.swarm.";
        var state = manager.State;
        var (task, source) = (state.Task(id), log.Archived.Find(id));
        if (task is null && UserAgents.IsDocker(manager.UserAgent))
            manager.RecalledTasks.Add(manager.Namespace, id, source, manager.Time.GetUtcNow());
        var ids = $"{prefix}node.id={Escape(task?.NodeId?.Value ?? source?.NodeId)},"
            + $"{prefix}service.id={Escape(task?.ServiceId.Value ?? source?.ServiceId)},"
            + $"{prefix}task.id={Escape(id.Value)}";
        return source is null || state.Node(task?.NodeId) is not null
            ? ids
            : $"{ids},{prefix}node.name={Escape(source.Hostname)},{prefix}service.name={Escape(source.Group.Name)},"
                + $"{prefix}task.slot={source.Slot}";

        static string Escape(string? text) => Uri.EscapeDataString(text ?? "");
    }

    private string Describe(LogLine line)
    {
        var text = Encoding.UTF8.GetString(line.Text.Span).TrimEnd('\n');
        return line.TaskId == ArchivedLog.NoTask ? text : $"{NameOf(line.TaskId)}: {text}";
    }

    private string NameOf(TaskId id)
    {
        var state = manager.State;
        if (state.Task(id) is not { } task)
            return log.Archived.Find(id) is { } source
                ? $"task {id} of {source.Group.Name} on {source.Hostname}"
                : $"task {id}";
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
