using System.Buffers;
using System.Buffers.Binary;
using System.Threading.Channels;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>The stream to the client of <c>exec --new</c>. It also queues the command's output for the archive, because
/// the output of a command is in no container's log. The input is not recorded.</summary>
internal sealed class CommandRecorder(
    Stream client, ArchiveSource source, ChannelWriter<SinkEntry> queue, TimeProvider clock) : ForwardStream
{
    /// <summary>A command may print a whole database, which would displace its service's lines.</summary>
    private const int MaxBytes = 1024 * 1024;

    /// <summary>After one such wait for the queue, the rest is not archived, so the command is not held up.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly ArrayBufferWriter<byte> _frame = new();
    private readonly LineAssembler _stdout = new(new(source.TaskId));
    private readonly LineAssembler _stderr = new(new(source.TaskId));
    private readonly LogResumption _positions = new(from: null);

    /// <summary>Its ID names no container, so after a crash its reader reports the missing end.</summary>
    private SinkCursor _cursor = new() { Id = source.Id.Replace('/', 'x'), TaskId = source.TaskId, Archived = source };

    private long _bytes;
    private string? _omission;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        client.ReadAsync(buffer, cancellationToken);

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (var rest = buffer; _omission is null && TryCompleteFrame(ref rest); _frame.ResetWrittenCount())
            await RecordAsync((TaskFrameKind)_frame.WrittenSpan[0], _frame.WrittenMemory[TaskFrame.HeaderBytes..]);
        await client.WriteAsync(buffer, cancellationToken);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => client.FlushAsync(cancellationToken);

    /// <summary>Queues the last lines and the end of the source. The client's stream stays open.</summary>
    public override async ValueTask DisposeAsync()
    {
        foreach (var line in _stdout.Finish().Concat(_stderr.Finish()))
            await AddAsync(line);
        _cursor = _cursor with { IsComplete = true };
        var notice = _omission is null ? null : LogLine.Notice(new(source.TaskId), _omission, clock.GetUtcNow());
        if (await TryQueueAsync(new(_cursor, notice)))
            await TryQueueAsync(new(_cursor, null) { IsContainerRemoved = true });
        await base.DisposeAsync();
    }

    private bool TryCompleteFrame(ref ReadOnlyMemory<byte> rest)
    {
        while (true)
        {
            var missing = TaskFrame.HeaderBytes - _frame.WrittenCount;
            if (missing <= 0)
                missing += BinaryPrimitives.ReadInt32BigEndian(_frame.WrittenSpan[1..]);
            if (missing == 0 || rest.IsEmpty)
                return missing == 0;
            var count = Math.Min(missing, rest.Length);
            _frame.Write(rest.Span[..count]);
            rest = rest[count..];
        }
    }

    private async ValueTask RecordAsync(TaskFrameKind kind, ReadOnlyMemory<byte> payload)
    {
        if (kind is not (TaskFrameKind.Data or TaskFrameKind.Stderr))
            return;
        var (stream, lines) = kind == TaskFrameKind.Data ? (LogStream.Stdout, _stdout) : (LogStream.Stderr, _stderr);
        foreach (var line in lines.Add(new(stream, clock.GetUtcNow(), payload.ToArray())))
            await AddAsync(line);
        if ((_bytes += payload.Length) > MaxBytes)
            _omission ??= "lines are missing: only the first MiB of a command's output is archived";
    }

    private async ValueTask AddAsync(LogLine line)
    {
        if (_omission is not null)
            return;
        _cursor = _cursor with { Position = _positions.PositionIfNew(line, out _) };
        if (!await TryQueueAsync(new(_cursor, line)))
            _omission = "lines are missing: the node could not archive the command's output in time";
    }

    private async ValueTask<bool> TryQueueAsync(SinkEntry entry)
    {
        if (queue.TryWrite(entry))
            return true;
        using var limit = new Deadline(MaxWait, clock, CancellationToken.None);
        var queuing = queue.WriteAsync(entry, limit.Token).AsTask();
        await queuing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return queuing.IsCompletedSuccessfully;
    }
}
