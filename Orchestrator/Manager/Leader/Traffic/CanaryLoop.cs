using Microsoft.Extensions.Logging;
using Orchestrator.Control.Services;
using Orchestrator.Control.Traffic;

namespace Orchestrator.Manager.Leader.Traffic;

/// <summary>On the leader: polls the nodes' request counts during canary updates, to promote or roll back.</summary>
internal sealed class CanaryLoop(
    StateStore store, IProposer proposer, INodeStreams streams, TimeProvider time, ILogger log)
{
    private static readonly Requeue Idle = new(OnChange: new TableSet(Table.Services).IsAffectedBy);

    private readonly WatchLoop _loop = new("canaries", store, time, log) { Debounce = TimeSpan.FromMilliseconds(250) };
    private Dictionary<UpdateKey, CanaryEvidence> _observed = [];

    public Task RunAsync(CancellationToken ct) => _loop.RunAsync(async token =>
    {
        if (await StepAsync(token))
            return new(TrafficPoll.Interval(store.Current));
        // An update that is waiting for a job resumes without a change to its service, so watch all changes.
        return FeatureIndex.WithCanary(store.Current).Any(CanaryAnalysis.Applies) ? new(OnChange: _ => true) : Idle;
    }, ct);

    /// <returns>whether any update is under analysis</returns>
    internal async Task<bool> StepAsync(CancellationToken ct)
    {
        var state = store.Current;
        _observed = FeatureIndex.WithCanary(state).Where(service => IsAnalyzed(state, service)).Select(UpdateKey.Of)
            .ToDictionary(key => key, key => _observed.GetValueOrDefault(key) ?? new CanaryEvidence(time.GetUtcNow()));
        if (_observed.Count == 0)
            return false;
        var (poll, polledAt) = (new Dictionary<NodeId, NodeTraffic>(), time.GetUtcNow());
        var request = new TrafficStreamRequest { AttemptsOf = [.. _observed.Keys.Select(key => key.Service)] };
        await TrafficPoll.RunAsync(state, streams, request, (node, traffic) =>
        {
            if (!node.IsDown)
                poll[node.Id] = traffic;
        }, time, ct);
        foreach (var (key, before) in _observed.ToArray())
        {
            var latest = store.Current;
            if (latest.Service(key.Service) is not { } service || !IsAnalyzed(latest, service)
                || UpdateKey.Of(service) != key)
                continue;
            var evidence = _observed[key] = before.With(latest, service, poll, polledAt);
            await _loop.TryProposeAsync(
                proposer, CanaryAnalysis.Decide(latest, service, evidence, time.GetUtcNow()), ct);
        }
        return true;
    }

    private static bool IsAnalyzed(StateSnapshot state, Service service) =>
        CanaryAnalysis.Applies(service) && !UpdateGate.IsBlocked(state, service);

    /// <summary>Identifies an update, so that the next one does not inherit its observed requests and errors.</summary>
    private sealed record UpdateKey(ServiceId Service, ulong Template, DateTimeOffset? StartedAt)
    {
        public static UpdateKey Of(Service service) =>
            new(service.Id, service.TemplateRevision, service.UpdateStatus!.StartedAt);
    }
}
