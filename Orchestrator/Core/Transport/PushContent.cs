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

    /// <summary>Writes the request body, and stops the response reader only after the body has ended.</summary>
    /// <param name="stopReader">this method cancels it, possibly after returning. Before the caller disposes it, the
    /// caller must therefore cancel <paramref name="ct"/> and await this method.</param>
    /// <param name="bodyClosed">cancelled when the server stops reading the body</param>
    public static async Task WriteBodyAsync(
        Func<CancellationToken, Task> write, CancellationTokenSource stopReader, CancellationToken bodyClosed,
        CancellationToken ct)
    {
        // 1. Write until the call is cancelled, or the server stops reading.
        using var stopWriter = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var registration = ForwardCancellation(stopWriter, from: bodyClosed);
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
            stopReader.CancelSoon();
            throw;
        }

        // 2. The body has ended, so the call's cancellation may now stop the reader.
        if (bodyClosed.IsCancellationRequested)
            stopReader.CancelAfter(ResponseTimeout); // the end of the response may be lost with the connection
        ForwardCancellation(stopReader, from: ct);
    }

    /// <summary>Cancels the target on another thread: the signalling one may be the HTTP/2 client's reader.</summary>
    private static CancellationTokenRegistration ForwardCancellation(
        CancellationTokenSource target, CancellationToken from) =>
        from.UnsafeRegister(static source => ((CancellationTokenSource)source!).CancelSoon(), target);

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
