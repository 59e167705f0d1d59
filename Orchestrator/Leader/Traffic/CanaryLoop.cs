using Microsoft.Extensions.Logging;
using Orchestrator.Model;
using Orchestrator.Orchestration;
using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Leader.Traffic;

/// <summary>The leader's loop. It polls nodes only while an update is under <see cref="CanaryAnalysis"/>.</summary>
internal sealed partial class CanaryLoop(
    StateStore store, IProposer proposer, INodeStreams streams, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(250);

    private Dictionary<UpdateKey, CanaryEvidence> _evidence = [];

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var state = store.Current;
            var isActive = await StepAsync(ct);
            if (!isActive)
                await store.WatchAsync(state.Index, ct).FirstAsync(ct);
            await Task.Delay(isActive ? TrafficPoll.Interval(state) : ScanInterval, time, ct);
        }
    }

    /// <returns>whether any update is under analysis</returns>
    internal async Task<bool> StepAsync(CancellationToken ct)
    {
        var state = store.Current;
        _evidence = state.Services.Values.Where(service => IsAnalyzed(state, service)).Select(UpdateKey.Of)
            .ToDictionary(key => key, key => _evidence.GetValueOrDefault(key) ?? new CanaryEvidence(time.GetUtcNow()));
        if (_evidence.Count == 0)
            return false;
        var (poll, polledAt) = (new Dictionary<NodeId, NodeTraffic>(), time.GetUtcNow());
        var request = new TrafficStreamRequest { AttemptsOf = [.. _evidence.Keys.Select(key => key.Service)] };
        await TrafficPoll.RunAsync(state, streams, request, (node, traffic) =>
        {
            if (!node.IsDown)
                poll[node.Id] = traffic;
        }, time, ct);
        foreach (var (key, before) in _evidence.ToArray())
        {
            var latest = store.Current;
            if (latest.Service(key.Service) is not { } service || !IsAnalyzed(latest, service)
                || UpdateKey.Of(service) != key)
                continue;
            var evidence = _evidence[key] = before.With(latest, service, poll, polledAt);
            await ProposeAsync(service, CanaryAnalysis.Decide(latest, service, evidence, time.GetUtcNow()), ct);
        }
        return true;
    }

    private static bool IsAnalyzed(StateSnapshot state, Service service) =>
        CanaryAnalysis.Applies(service) && !UpdateGate.Holds(state, service);

    /// <summary>A change that is refused or lost is decided again after the next poll.</summary>
    private async Task ProposeAsync(Service service, ImmutableArray<Change> changes, CancellationToken ct)
    {
        if (changes.IsEmpty)
            return;
        try
        {
            await proposer.ProposeAsync(Transaction.Of(changes.AsSpan()) with { At = time.GetUtcNow() }, ct);
        }
        catch (ProposalException e)
        {
            LogNotWritten(log, service.Spec.Name, e.Message);
        }
    }

    [LoggerMessage(LogLevel.Warning, "the canary analysis of service {Service} could not be written, retrying: {Why}")]
    private static partial void LogNotWritten(ILogger log, string service, string why);

    /// <summary>Identifies an update, so that the next one does not inherit its evidence.</summary>
    private sealed record UpdateKey(ServiceId Service, ulong Template, DateTimeOffset? StartedAt)
    {
        public static UpdateKey Of(Service service) =>
            new(service.Id, service.TemplateRevision, service.UpdateStatus!.StartedAt);
    }
}
