using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Logs;

internal enum ReceivedStream
{
    Out = 1,
    Error = 2,

    /// <summary>A warning about missing log output. The rest of the log is delivered.</summary>
    Gap = 3,
}

/// <param name="Text">one line with its terminator; bytes, because the output may have any encoding</param>
internal readonly record struct ReceivedLogLine(ReceivedStream Stream, ReadOnlyMemory<byte> Text);

/// <summary>Demultiplexes a log stream. A frame is: kind, three zero bytes, length (big endian), payload.</summary>
internal static class LogFrameReader
{
    private const int HeaderSize = 8;
    private const int SystemError = 3;
    private const int MaxPayload = 16 * 1024 * 1024;

    /// <exception cref="CliException">the stream is malformed or truncated, or contains a daemon error</exception>
    public static async IAsyncEnumerable<ReceivedLogLine> ReadAsync(
        Stream stream, [EnumeratorCancellation] CancellationToken ct)
    {
        var header = new byte[HeaderSize];
        while (await FillAsync(stream, header, ct))
        {
            var length = BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(4));
            if (header[0] is 0 or > SystemError || length > MaxPayload)
                throw new CliException(
                    ExitCode.Failed, "the log stream is garbled", $"frame header {Convert.ToHexString(header)}");
            var payload = new byte[length];
            if (!await FillAsync(stream, payload, ct) && length > 0)
                throw Truncated();
            if (header[0] == SystemError && !DockerMessages.IsIncompleteLog(payload))
                throw new CliException(
                    ExitCode.Failed, $"the daemon ended the log: {Encoding.UTF8.GetString(payload).Trim()}");
            yield return new ReceivedLogLine((ReceivedStream)header[0], payload);
        }
    }

    /// <returns>false at the end of the stream</returns>
    private static async Task<bool> FillAsync(Stream stream, Memory<byte> buffer, CancellationToken ct)
    {
        try
        {
            var filled = await stream.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, ct);
            if (filled > 0 && filled < buffer.Length)
                throw Truncated();
            return filled == buffer.Length;
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            throw Truncated();
        }
    }

    private static CliException Truncated() => new(
        ExitCode.Unreachable, "the log stream was cut off", null,
        "The daemon stopped or the connection broke: run the command again.");
}
