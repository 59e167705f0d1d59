using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Runs <c>restic check</c> from the leader, on one backup repository at a time.</summary>
internal sealed class RepositoryCheckLoop(BackupContext context, ILogger log)
{
    /// <summary>The delay after an inconclusive check, and the polling interval.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(5);

    /// <summary>Delays a check until a burst of backups has ended.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromSeconds(5);

    private static readonly TableSet Inputs = new(Table.BackupPolicies, Table.BackupRuns);

    private readonly WatchLoop _loop = new("repository checks", context.Store, context.Time, log)
    {
        Debounce = Debounce,
    };

    /// <summary>The timestamp of each repository's last inconclusive check.</summary>
    private readonly Dictionary<string, long> _inconclusiveAt = new(StringComparer.Ordinal);

    public Task RunAsync(CancellationToken ct) => _loop.RunAsync(StepAsync, ct);

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        var (state, now) = (context.Store.Current, context.Time.GetUtcNow());
        var due = RepositoryChecks.Due(state, context.Self, now).FirstOrDefault(candidate =>
            !_inconclusiveAt.TryGetValue(candidate.Target, out var at) || context.Time.GetElapsedTime(at) >= Pause);
        if (due is null)
            return new Requeue(state.All(StoredKinds.BackupPolicies).IsEmpty ? null : Pause, Inputs.IsAffectedBy);
        if (await CheckAsync(state, due, ct) is not { } error)
        {
            _inconclusiveAt[due.Target] = context.Time.GetTimestamp();
            return new Requeue(After: TimeSpan.Zero);
        }
        _inconclusiveAt.Remove(due.Target);
        var check = new RepositoryCheck { Target = due.Target, At = now, Round = due.NextRound, Error = error };
        while (RepositoryChecks.Record(context.Store.Current, due, check) is { IsEmpty: false } changes
            && !await _loop.TryProposeAsync(context.Proposer, changes, ct))
            await Task.Delay(Debounce, context.Time, ct);
        return new Requeue(After: TimeSpan.Zero);
    }

    /// <returns>the error, empty for an intact repository; null if the check could not be completed</returns>
    private async Task<string?> CheckAsync(StateSnapshot state, UsedRepository repository, CancellationToken ct)
    {
        try
        {
            var policy = repository.Policy;
            var request = new ResticStreamRequest
            {
                Operation = ResticOperation.Verify, Subset = RepositoryChecks.SubsetOf(repository),
                StallLimit = StepPlan.StallTimeout,
            };
            var node = repository.Backups[0].NodeId ?? context.Self;
            var send = new ResticExchange(context.Streams, context.Time).Sender(node);
            var result = await new RepositoryClient(state, policy.Namespace, node, send)
                .RunAsync(policy.Settings.Repository, request, ct);
            return result.IsLocked ? null : BackupWorker.Sanitize(result.Error);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or StorageException)
        {
            return null;
        }
    }
}
