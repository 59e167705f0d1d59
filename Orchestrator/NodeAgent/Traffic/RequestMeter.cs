using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Reads the request rate of each service from this node's proxies. One caller at a time.</summary>
/// <param name="directory">see <see cref="ProxyFiles"/></param>
internal sealed class RequestMeter(string directory, TimeProvider time)
{
    private readonly ProxyControl _control = new(directory, time);
    private readonly RequestArrivals _arrivals = new();
    private readonly long _started = time.GetTimestamp();

    /// <returns>null if the rates are unknown</returns>
    public async Task<ImmutableArray<RequestSample>?> SampleAsync(CancellationToken ct)
    {
        using var deadline = new Deadline(TimeSpan.FromSeconds(1), time, ct);
        try
        {
            var reports = await _control.SendAsync(new ProxyRequest { WantsLoad = true }, deadline.Token);
            return _arrivals.Add(reports, time.GetElapsedTime(_started));
        }
        catch (Exception e) when (!ct.IsCancellationRequested && e is OperationCanceledException or IOException
            or InvalidDataException or UnauthorizedAccessException or NetworkException)
        {
            return null;
        }
    }
}
