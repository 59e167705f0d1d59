using System.Collections.Concurrent;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Leader.Autoscaling;

/// <summary>The leader's loop that polls the autoscaler's queries, so that a slow server delays no decision.</summary>
internal sealed class PrometheusPoller(StateStore store, TimeProvider time)
{
    private const int MaxParallel = 16;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>A result expires after this time, and so does a query that is no longer read.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private static readonly QueryResult Pending = QueryResult.Failed("the query has no recent result");

    /// <summary>By query, so services with the same one share it.</summary>
    private readonly ConcurrentDictionary<string, long> _lastRead = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, (QueryResult Result, long At)> _results = new(StringComparer.Ordinal);
    private readonly Signal _needed = new(time);

    /// <summary>Thread-safe. Reading a query starts or continues its polling.</summary>
    public QueryResult Read(Service service)
    {
        var query = AutoscaleOptions.Query.Of(service.Spec);
        _lastRead[query] = time.GetTimestamp();
        _needed.Set();
        return _results.TryGetValue(query, out var last) && time.GetElapsedTime(last.At) < Lifetime
            ? last.Result
            : Pending;
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await _needed.WaitAsync(ct);
            using var client = new PrometheusClient(time);
            while (!_lastRead.IsEmpty)
            {
                await PollAsync(client, ct);
                await Task.Delay(Interval, time, ct);
            }
        }
    }

    internal Task PollAsync(PrometheusClient client, CancellationToken ct)
    {
        foreach (var unused in _lastRead.Where(read => time.GetElapsedTime(read.Value) >= Lifetime))
            if (_lastRead.TryRemove(unused))
                _results.TryRemove(unused.Key, out _);
        return Parallel.ForEachAsync(
            _lastRead.Keys, new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (query, token) =>
                _results[query] = (await client.QueryAsync(store.Current.Cluster?.Spec, query, token),
                    time.GetTimestamp()));
    }
}
