using System.Net;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Transport;

/// <summary>A request body that is written while the response is read.</summary>
/// <param name="write">writes the body; an exception is suppressed, so the body always ends normally</param>
/// <remarks>
/// To abort a call, first end the body normally, then dispose the response. Doing both at once, or failing the body
/// on a broken connection, can deadlock the HTTP/2 client (seen on .NET 10.0.12), so that disposing the response hangs:
/// see <see cref="CallWatchdog"/>. The body must also end as soon as the server stops reading it. Otherwise, if the
/// response is already complete, the client waits for the request body and ignores the call's cancellation token.
/// </remarks>
public sealed class PushContent(Func<Stream, CancellationToken, Task> write) : HttpContent
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
        await write(stream, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Writes the request body until <paramref name="ct"/> or <paramref name="bodyClosed"/> is cancelled. Only
    /// then does it stop the response reader: at once if the writer has failed or <paramref name="ct"/> is cancelled,
    /// and after <see cref="ResponseTimeout"/> if the server has stopped reading.</summary>
    /// <param name="reading">the source of the response reader's token, which this method cancels</param>
    /// <param name="bodyClosed">cancelled when the server stops reading the body</param>
    public static async Task WriteBodyAsync(
        Func<CancellationToken, Task> write, CancellationTokenSource reading, CancellationToken bodyClosed,
        CancellationToken ct)
    {
        using var stopWriter = CancellationTokenSource.CreateLinkedTokenSource(ct);
        // Cancel on another thread: the signalling thread is the HTTP/2 client's reader.
        await using var registration = bodyClosed.UnsafeRegister(
            static source => ((CancellationTokenSource)source!).CancelSoon(), stopWriter);
        try
        {
            await write(stopWriter.Token);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested || bodyClosed.IsCancellationRequested)
        {
            // End the body normally.
        }
        catch
        {
            reading.CancelSoon();
            throw;
        }
        if (bodyClosed.IsCancellationRequested)
            reading.CancelAfter(ResponseTimeout); // the end of the response may be lost with the connection
        // Registered only now, because the body must end before the reader stops. It outlives this method.
        ct.UnsafeRegister(static source => ((CancellationTokenSource)source!).CancelSoon(), reading);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
