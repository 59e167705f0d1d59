using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Reads the counters of this node's proxies, only when they are requested.</summary>
/// <param name="directory">see <see cref="ProxyFiles"/></param>
public sealed class TrafficMeter(string directory, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MinWindow = TimeSpan.FromSeconds(1);

    private readonly ProxyControl _control = new(directory, time);
    private readonly SemaphoreSlim _readLock = new(1);
    private readonly DateTimeOffset _epoch = time.GetUtcNow();
    private readonly long _started = time.GetTimestamp();

    private readonly TrafficAccumulator _totals = new(firstReadingIsBaseline:
        Directory.Exists(directory) && Directory.GetFiles(directory, ProxyFiles.SocketPattern).Length > 0);

    internal RequestMeter Rates { get; } = new(directory, time);

    /// <returns>null without a proxy, or if it does not respond</returns>
    public Task<TrafficTotals?> ReadTotalsAsync(CancellationToken ct) => ReadAsync(_totals.Totals, _ => null, ct);

    /// <summary>Takes a second if no earlier reading is recent enough to yield a rate.</summary>
    public async Task<NodeTraffic> ReadAsync(TrafficStreamRequest request, CancellationToken ct)
    {
        var traffic = await ReadAsync(Report, Failed, ct);
        if (traffic.Requests.IsEmpty || traffic.Window >= MinWindow)
            return traffic;
        await Task.Delay(MinWindow - traffic.Window, time, ct);
        return await ReadAsync(Report, Failed, ct);

        NodeTraffic Report() => new()
        {
            Requests = request.AttemptsOf.IsEmpty ? _totals.Recent() : [],
            Window = _totals.Window,
            Attempts = [.. _totals.Attempts.Where(row => request.AttemptsOf.Contains(row.Service))],
            Epoch = _epoch,
            Ejected = _totals.Ejected,
        };

        static NodeTraffic Failed(string error) => new() { Error = error };
    }

    public void Dispose() => _readLock.Dispose();

    private async Task<T> ReadAsync<T>(Func<T> result, Func<string, T> failure, CancellationToken ct)
    {
        using var deadline = new Deadline(ReadTimeout, time, ct);
        try
        {
            // Readings must be added in order: an older one would look like a counter reset.
            using var permit = await _readLock.AcquireAsync(deadline.Token);
            var reports = await _control.SendAsync(new ProxyRequest { WantsTraffic = true }, deadline.Token);
            _totals.Add(reports, await ReadNamesAsync(deadline.Token), time.GetElapsedTime(_started));
            return result();
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return failure($"its proxy did not respond within {ReadTimeout.TotalSeconds:0} s");
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or NetworkException or ObjectDisposedException)
        {
            return failure($"its proxy cannot be read: {e.Message}");
        }
    }

    /// <summary>Counters have only ids, and a worker knows the names only from the proxy's configuration.</summary>
    private async Task<ProxyConfig> ReadNamesAsync(CancellationToken ct)
    {
        var path = Path.Combine(directory, ProxyFiles.Config);
        return File.Exists(path)
            ? RecordSerializer.Deserialize<ProxyConfig>(await File.ReadAllBytesAsync(path, ct))
            : new ProxyConfig();
    }
}
