using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Pushes activation requests to the daemon, over an open connection.</summary>
internal sealed class ActivationFeed(HeldRequests held, TimeProvider time) : IAsyncDisposable
{
    /// <summary>The minimum interval between reports, because clients could otherwise trigger any number.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    private CancellationTokenSource _stop = new();
    private Task _sending = Task.CompletedTask;

    /// <summary>Takes ownership of the stream, and closes the previous one, whose daemon has exited.</summary>
    public async Task ReplaceAsync(Stream stream)
    {
        await DisposeAsync();
        _stop = new CancellationTokenSource();
        _sending = SendAsync(stream, _stop.Token);
    }

    public ValueTask DisposeAsync() => _stop.CancelAndDisposeAsync(_sending);

    private async Task SendAsync(Stream stream, CancellationToken ct)
    {
        try
        {
            while (true)
            {
                var report = new ProxyReport { Activations = await held.NextActivationsAsync(ct) };
                await FrameStream.WriteFrameAsync(stream, report, ct);
                await Task.Delay(Pause, time, ct);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The next daemon connects again.
        }
        finally
        {
            await stream.DisposeAsync();
        }
    }
}
