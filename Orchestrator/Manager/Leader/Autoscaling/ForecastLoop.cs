using Orchestrator.Control;
using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Usage;

namespace Orchestrator.Manager.Leader.Autoscaling;

/// <summary>Refreshes load forecasts in the background on the leader, so that reading the usage history never delays a
/// scaling decision. Sleeps while no service uses a forecast.</summary>
internal sealed class ForecastLoop(StateStore store, IUsageHistory history, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    private readonly ForecastCache _cache = new(history);
    private readonly Signal _cacheMiss = new(time);

    /// <summary>The minimum number of replicas for the forecast load. The first call for a service returns 0 and starts
    /// its forecasts. Thread-safe.</summary>
    public int Floor(ReconcileContext context, Service service)
    {
        var floor = _cache.FloorAt(context.Now, context.State, service);
        if (floor is null)
            _cacheMiss.Set();
        return floor ?? 0;
    }

    public string Describe(ReconcileContext context, Service service) => _cache.Describe(context.Now, service);

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await (_cache.Services.Count == 0 ? _cacheMiss.WaitAsync(ct) : _cacheMiss.WaitAsync(Interval, ct));
            foreach (var service in _cache.Services)
            {
                ct.ThrowIfCancellationRequested();
                _cache.Refresh(store.Current, service, time.GetUtcNow());
                await Task.Yield();
            }
        }
    }
}
