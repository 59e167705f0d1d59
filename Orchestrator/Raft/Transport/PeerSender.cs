using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Transport;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>Keeps a stream to one member open, for as long as it is a member.</summary>
internal sealed partial class PeerSender : IAsyncDisposable
{
    private readonly PeerHello _hello;
    private readonly PeerContext _context;
    private readonly Signal _retry;
    private readonly CancellationTokenSource _lifetime;
    private readonly Task _loop;
    private volatile string[] _addresses;
    private volatile string _address;
    private string? _announced;
    private volatile bool _isUp;
    private volatile PeerStream? _stream;
    private volatile string _problem = "";

    /// <param name="addresses">tried round-robin; at least one</param>
    public PeerSender(PeerHello hello, string[] addresses, PeerContext context)
    {
        (_hello, _context) = (hello, context);
        (_addresses, _address) = (addresses, addresses[0]);
        Queue = new PeerQueue(context.Options);
        _retry = new Signal(context.Time);
        _lifetime = new CancellationTokenSource(Timeout.InfiniteTimeSpan, context.Time);
        _loop = LoopAsync(_lifetime.Token);
    }

    public PeerLink Link => new(_isUp, _problem);

    /// <inheritdoc cref="IPeerTransport.IsHostUp"/>
    public bool IsHostUp => _isUp && _stream?.IsHostUp == true;

    public PeerQueue Queue { get; }

    /// <summary>The sender is scheduled to stop, or has stopped.</summary>
    public bool IsLeaving { get; private set; }

    public bool HasEnded => _loop.IsCompleted;

    private MemberId Peer => new(_hello.To);

    /// <summary>Uses these addresses from the next connection on, if they include the current one.</summary>
    public bool TrySetAddresses(string[] addresses)
    {
        if (IsLeaving || !addresses.Contains(_address))
            return false;
        _addresses = addresses;
        return true;
    }

    /// <summary>The peer announced this address. If disconnected, retries immediately and tries it first.</summary>
    public void Retry(string address)
    {
        Volatile.Write(ref _announced, address);
        if (!_isUp)
            _retry.Set();
    }

    /// <summary>Stops after the delay, so that queued messages can still be sent.</summary>
    public void StopAfter(TimeSpan time)
    {
        IsLeaving = true;
        _lifetime.CancelAfter(time);
    }

    public ValueTask DisposeAsync() => _lifetime.CancelAndDisposeAsync(_loop);

    private async Task LoopAsync(CancellationToken ct)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (var failures = 0; !ct.IsCancellationRequested;)
        {
            var wasUp = await TryRunAsync(ct);
            failures = wasUp ? 1 : failures + 1;
            var addresses = _addresses;
            _address = addresses[(Array.IndexOf(addresses, _address) + 1) % addresses.Length];
            Queue.Clear();
            if (wasUp)
                _context.Lost(Peer);
            var delay = _context.Options.Retry.Delay(failures, _context.Randomness.Next());
            await _retry.WaitAsync(delay, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Interlocked.Exchange(ref _announced, null) is { } announced && _addresses.Contains(announced))
                _address = announced;
        }
    }

    /// <summary>Catches all exceptions, so that a failure ends only the current stream.</summary>
    /// <returns>whether the peer accepted the stream</returns>
    private async Task<bool> TryRunAsync(CancellationToken ct)
    {
        var wasUp = false;
        try
        {
            var watchdog = new CallWatchdog(_context.Time);
            await watchdog.RunAsync(token => RunAsync(watchdog, () => wasUp = Opened(), token), ct);
            LogOnce("the remote manager closed the connection");
        }
        catch (Exception) when (ct.IsCancellationRequested)
        {
            // The sender is stopping.
        }
        catch (Exception e)
        {
            LogOnce(PeerException.FindIn(e)?.Message ?? e.Message);
        }
        _isUp = false;
        return wasUp;
    }

    private async Task RunAsync(CallWatchdog watchdog, Action opened, CancellationToken ct)
    {
        using var stream = new PeerStream(_address, _context.Connector, _context.Options);
        _stream = stream;
        await stream.RunAsync(_hello, Queue, watchdog, opened, ct);
    }

    private bool Opened()
    {
        _problem = "";
        _isUp = true;
        LogUp(_context.Logger, Peer, _address);
        return true;
    }

    private void LogOnce(string problem)
    {
        if (problem != _problem)
            LogDown(_context.Logger, Peer, _address, problem);
        _problem = problem;
    }

    [LoggerMessage(LogLevel.Information, "Connected to manager {Member} at {Address}")]
    private static partial void LogUp(ILogger logger, MemberId member, string address);

    [LoggerMessage(LogLevel.Warning, "No connection to manager {Member} at {Address}: {Problem}")]
    private static partial void LogDown(ILogger logger, MemberId member, string address, string problem);
}
