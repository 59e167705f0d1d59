using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>
/// Kestrel rejects an HTTP/1.0 POST or PUT without a length, which is how nginx forwards one without a body. This adds
/// the length. nginx opens a connection for each such request, so later requests of a connection are not examined.
/// </summary>
internal sealed class Http10Requests(ProxyLimits limits, TimeProvider time)
{
    private const int MaxHeadBytes = ProxyLimits.RequestLineBytes + ProxyLimits.HeaderBytes;

    private static readonly PipeOptions Unbounded = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private enum Head
    {
        Incomplete,
        LacksLength,
        Other,
    }

    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        byte[]? head;
        try
        {
            head = await ReadHeadAsync(connection);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return;
        }
        await (head is null ? next(connection) : RunWithLengthAsync(connection, head, next));
    }

    /// <summary>Kestrel receives nothing after the headers, so an unannounced body cannot become a request.</summary>
    private static async Task RunWithLengthAsync(ConnectionContext connection, byte[] head, ConnectionDelegate next)
    {
        var (original, input) = (connection.Transport, new Pipe(Unbounded));
        input.Writer.Write(head);
        input.Writer.Write("Content-Length: 0\r\nConnection: close\r\n\r\n"u8);
        await input.Writer.FlushAsync();
        connection.Transport = new DuplexPipe(input.Reader, original.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = original;
            await input.Writer.CompleteAsync();
            await input.Reader.CompleteAsync();
        }
    }

    /// <summary>Consumes nothing.</summary>
    /// <returns>the request line and the headers without the blank line; null unless the length is missing</returns>
    private async ValueTask<byte[]?> ReadHeadAsync(ConnectionContext connection)
    {
        var input = connection.Transport.Input;
        var closing = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();

        // As in Kestrel, the header timeout starts with the first byte.
        using var deadline = new Deadline(limits.KeepAliveTimeout, time, closing.ConnectionClosedRequested);
        long scanned = 0;
        for (var isFirst = true; ; isFirst = false)
        {
            var read = await input.ReadAsync(deadline.Token);
            var buffer = read.Buffer;
            var kind = Scan(buffer, ref scanned);
            if (kind != Head.Incomplete || read.IsCompleted || buffer.Length > MaxHeadBytes)
            {
                var head = kind == Head.LacksLength ? buffer.Slice(0, scanned).ToArray() : null;
                input.AdvanceTo(buffer.Start);
                return head;
            }
            input.AdvanceTo(buffer.Start, buffer.End);
            if (isFirst)
                deadline.Restart(limits.HeadersTimeout);
        }
    }

    /// <param name="scanned">the length of the complete lines that were examined</param>
    private static Head Scan(ReadOnlySequence<byte> buffer, ref long scanned)
    {
        var reader = new SequenceReader<byte>(buffer);
        if (reader.Length >= "POST ".Length && !reader.IsNext("POST "u8) && !reader.IsNext("PUT "u8))
            return Head.Other;
        reader.Advance(scanned);
        while (reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n'))
        {
            line = line.TrimEnd((byte)'\r');
            if (scanned == 0 && !line.EndsWith(" HTTP/1.0"u8))
                return Head.Other;
            if (line.IsEmpty)
                return Head.LacksLength;
            if (StartsWith(line, "Content-Length:"u8) || StartsWith(line, "Transfer-Encoding:"u8))
                return Head.Other;
            scanned = reader.Consumed;
        }
        return Head.Incomplete;
    }

    private static bool StartsWith(ReadOnlySpan<byte> line, ReadOnlySpan<byte> name) =>
        line.Length >= name.Length && Ascii.EqualsIgnoreCase(line[..name.Length], name);
}
