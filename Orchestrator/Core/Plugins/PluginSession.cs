namespace Orchestrator.Core.Plugins;

/// <summary>Sends calls to one running plugin process, and tracks its health from their results.</summary>
internal sealed class PluginSession(PluginConnection connection)
{
    /// <summary>Consecutive failed probes, or timed-out calls, after which the plugin is restarted.</summary>
    public const int MaxFailures = 3;

    private int _timeouts;
    private volatile string _error = "";

    /// <summary>A plugin with a stuck worker thread may still pass its health probe.</summary>
    public bool IsHung => Volatile.Read(ref _timeouts) >= MaxFailures;

    /// <summary>Empty if the last call had a usable response.</summary>
    public string Error => _error;

    /// <param name="timeout">cancelled when the call has taken too long</param>
    /// <exception cref="IOException">there was no response with a status below 500</exception>
    public async Task<PluginResponse> CallAsync(PluginCall call, CancellationToken timeout, CancellationToken ct)
    {
        var timeouts = Volatile.Read(ref _timeouts);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout, ct);
        try
        {
            var response = await connection.PostAsync(call, linked.Token);
            Volatile.Write(ref _timeouts, 0);
            _error = "";
            return response.Status < 500 ? response : throw new IOException(response.Error);
        }
        catch (IOException e) when (!linked.IsCancellationRequested)
        {
            _error = $"the last call ({call.Route}) failed: {e.Message}";
            throw;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException && !ct.IsCancellationRequested)
        {
            // Calls that were in flight together count once.
            Interlocked.CompareExchange(ref _timeouts, timeouts + 1, timeouts);
            _error = $"the last call ({call.Route}) timed out";
            throw new OperationCanceledException(timeout);
        }
    }
}
