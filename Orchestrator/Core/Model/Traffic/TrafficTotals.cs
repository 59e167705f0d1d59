namespace Orchestrator.Core.Model;

/// <summary>The totals of a node's proxies since its daemon started.</summary>
/// <param name="Ejected">the number of ejected tasks, for every service that the proxies route</param>
public sealed record TrafficTotals(
    ImmutableArray<KeyValuePair<TrafficSeries, RequestCounters>> Requests,
    ImmutableArray<KeyValuePair<ProxyService, int>> Ejected, int Connections, long Unrouted);

/// <summary>The labels of a metric series. They are names, not IDs, so a recreated service keeps its series.</summary>
/// <param name="Namespace">the namespace's name as stored</param>
/// <param name="Caller"><c>NAMESPACE/NAME</c> if it is in another namespace than the service</param>
public sealed record TrafficSeries(string Namespace, string Service, string Caller, bool IsGateway);
