using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads a container's log over a dedicated connection, which closes when the reader stops.</summary>
internal sealed class ContainerLogReader(EngineClient client)
{
    /// <summary>The messages that are tried before the whole log: see <see cref="ReadFromEndAsync"/>.</summary>
    private const int NearEndMessages = 1000;

    public async IAsyncEnumerable<LogLine> ReadAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        var lines = LineAssembler.ForStreams(container.TaskId);
        var messages = options is { IsNearEnd: true, Since: not null, Tail: < 0, Stdout: true, Stderr: true }
            ? ReadFromEndAsync(container, options, ct)
            : ReadMessagesAsync(container, options, ct);
        await foreach (var message in messages)
        {
            foreach (var line in lines[(int)message.Stream].Add(message))
                yield return line;
        }
        foreach (var line in lines.SelectMany(stream => stream.Finish()))
            yield return line;
    }

    /// <summary>The engine decodes the whole log to find a time, but finds a tail at once. A tail that begins before
    /// the time has all requested messages.</summary>
    private async IAsyncEnumerable<EngineLogEntry> ReadFromEndAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        var (isCovered, isReached) = (false, false);
        var tail = options with { Since = null, Tail = NearEndMessages };
        await foreach (var message in ReadMessagesAsync(container, tail, ct))
        {
            isCovered |= message.Stream != LogStream.System && message.Timestamp < options.Since;
            if (!isCovered)
                break;
            isReached |= message.Timestamp >= options.Since;
            if (isReached)
                yield return message;
        }
        if (!isCovered)
            await foreach (var message in ReadMessagesAsync(container, options, ct))
                yield return message;
    }

    private async IAsyncEnumerable<EngineLogEntry> ReadMessagesAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var stream = await client.OpenAsync($"containers/{container.ContainerId}/logs{Query(options)}", ct);
        var pipe = PipeReader.Create(stream, new StreamPipeReaderOptions(leaveOpen: true));
        try
        {
            await using var enumerator = ParseAsync(pipe, container.Tty, ct).GetAsyncEnumerator(ct);
            while (await NextAsync(enumerator, ct))
                yield return enumerator.Current;
        }
        finally
        {
            await pipe.CompleteAsync();
        }
    }

    private static async IAsyncEnumerable<EngineLogEntry> ParseAsync(
        PipeReader reader, bool isTerminal, [EnumeratorCancellation] CancellationToken ct)
    {
        var last = DateTimeOffset.UnixEpoch;
        while (true)
        {
            var result = await reader.ReadAsync(ct);
            var buffer = result.Buffer;
            while (isTerminal
                ? LogTerminal.TryTake(ref buffer, result.IsCompleted, last, out var message)
                : LogFrames.TryTake(ref buffer, last, out message))
            {
                last = message.Timestamp;
                yield return message;
            }
            if (result.IsCompleted)
                yield break;
            reader.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    private async ValueTask<bool> NextAsync(IAsyncEnumerator<EngineLogEntry> messages, CancellationToken ct)
    {
        try
        {
            return await messages.MoveNextAsync();
        }
        catch (Exception e) when (e is IOException or HttpRequestException or InvalidDataException)
        {
            ct.ThrowIfCancellationRequested();
            throw client.ConnectionLost(e);
        }
    }

    private static string Query(LogOptions options) =>
        $"?timestamps=1&stdout={Bit(options.Stdout)}&stderr={Bit(options.Stderr)}&follow={Bit(options.Follow)}" +
        $"&tail={(options.Tail < 0 ? "all" : options.Tail)}" +
        (options.Since is { } since ? $"&since={EngineTime.Query(EngineTime.Nanoseconds(since))}" : "");

    private static char Bit(bool on) => on ? '1' : '0';
}
