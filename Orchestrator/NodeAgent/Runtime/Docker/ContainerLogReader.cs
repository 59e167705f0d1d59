using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads a container's log over a dedicated connection, which closes when the reader stops.</summary>
internal sealed class ContainerLogReader(EngineClient client)
{
    private const int StreamKinds = (int)LogStream.System + 1;

    public async IAsyncEnumerable<LogLine> ReadAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        var lines = Enumerable.Range(0, StreamKinds).Select(_ => new LineAssembler(container.TaskId)).ToArray();
        await foreach (var message in ReadMessagesAsync(container, options, ct))
        {
            foreach (var line in lines[(int)message.Stream].Add(message))
                yield return line;
        }
        foreach (var line in lines.SelectMany(stream => stream.Finish()))
            yield return line;
    }

    private async IAsyncEnumerable<EngineLogEntry> ReadMessagesAsync(
        ContainerObservation container, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var stream = await client.OpenAsync($"containers/{container.ContainerId}/logs{Query(options)}", ct);
        var pipe = PipeReader.Create(stream, new StreamPipeReaderOptions(leaveOpen: true));
        try
        {
            var messages = container.Tty ? LogTerminal.ReadAsync(pipe, ct) : LogFrames.ReadAsync(pipe, ct);
            await using var enumerator = messages.GetAsyncEnumerator(ct);
            while (await NextAsync(enumerator, ct))
                yield return enumerator.Current;
        }
        finally
        {
            await pipe.CompleteAsync();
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
