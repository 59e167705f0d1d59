using System.Collections.Concurrent;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Autoscaling.Forecasting;

/// <summary>The leader's forecasts. Reads never wait; one other thread calls <see cref="Refresh"/>.</summary>
public sealed class ForecastCache(IUsageHistory history)
{
    private readonly ConcurrentDictionary<ServiceId, Entry?> _entries = new();

    /// <summary>The services whose forecast the autoscaler has requested, and which therefore need a refresh.</summary>
    public ICollection<ServiceId> Services => _entries.Keys;

    /// <returns>the minimum replicas for the forecast load; null until a new service or policy is refreshed</returns>
    public int? FloorAt(DateTimeOffset now, StateSnapshot state, Service service) =>
        Read(service)?.FloorAt(now, AutoscaleOptions.Of(service.Spec)!, service.Spec, (int)state.ReplicasOf(service));

    public string Describe(DateTimeOffset now, Service service) =>
        Read(service)?.Describe(now) ?? "forecast not in use: not computed yet";

    /// <summary>Fits a forecast once per step of the history, and drops one that is no longer needed.</summary>
    public void Refresh(StateSnapshot state, ServiceId id, DateTimeOffset now)
    {
        if (state.Service(id) is not { } service || AutoscaleOptions.Of(service.Spec) is not { Predicts: true } policy)
        {
            _entries.TryRemove(id, out _);
            return;
        }
        var (text, end) = (PolicyText(service), ServiceForecast.HistoryEnd(now));
        if (_entries.GetValueOrDefault(id) is { } entry && entry.Policy == text && entry.HistoryEnd == end)
            return;
        var startTime = TaskStartTime.Of(state, id) ?? TaskStartTime.Default;
        _entries[id] = new(text, end, ServiceForecast.Fit(history, id, policy, startTime, now));
    }

    private ServiceForecast? Read(Service service) =>
        _entries.GetOrAdd(service.Id, value: null) is { } entry && entry.Policy == PolicyText(service)
            ? entry.Forecast
            : null;

    private static string? PolicyText(Service service) => AutoscaleOptions.Policy.TextIn(service.Spec);

    private sealed record Entry(string? Policy, DateTimeOffset HistoryEnd, ServiceForecast Forecast);
}
