using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Adds a rotated password to its repositories as a key, without waiting for the next backup.</summary>
internal sealed class RepositoryKeyLoop(BackupContext context, ILogger log)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(2);

    private static readonly TableSet Inputs =
        new(Table.Repositories, Table.Secrets, Table.BackupPolicies, Table.BackupRuns);

    private readonly WatchLoop _loop = new("repository keys", context.Store, context.Time, log)
    {
        Debounce = TimeSpan.FromSeconds(1),
    };

    /// <summary>The timestamps of the recent attempts, by repository and version of the secret.</summary>
    private readonly Dictionary<(string, FileId?), long> _attempts = [];

    private DateTimeOffset Now => context.Time.GetUtcNow();

    public Task RunAsync(CancellationToken ct) => _loop.RunAsync(StepAsync, ct);

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        await WriteAsync(KnownRepositories.CleanUp, ct);
        foreach (var (attempt, at) in _attempts)
            if (context.Time.GetElapsedTime(at) >= RetryDelay)
                _attempts.Remove(attempt);
        var state = context.Store.Current;
        var all = RepositoryPasswords.Pending(state).ToArray();
        foreach (var pending in all)
        {
            var known = pending.Repository;
            var attempt = (known.Key, state.In(known.Namespace).SecretNamed(known.PasswordSecret)?.Id);
            if (_attempts.ContainsKey(attempt)
                || RepositoryPasswords.NodeFor(state, pending, context.Self) is not { } node)
                continue;
            _attempts[attempt] = context.Time.GetTimestamp();
            if (await OpenAsync(state, pending, node, ct) is { Error.Length: > 0 } failure)
                await WriteAsync(latest => KnownRepositories.RecordError(latest, known.Key, failure, Now), ct);
            return new Requeue(After: TimeSpan.Zero);
        }
        return new Requeue(all.Length == 0 ? null : RetryDelay, Inputs.IsAffectedBy);
    }

    private async Task<ResticResult> OpenAsync(
        StateSnapshot state, PendingPassword pending, NodeId node, CancellationToken ct)
    {
        var (known, exchange) = (pending.Repository, new ResticExchange(context.Streams, context.Time));
        var client = new RepositoryClient(state, known.Namespace, node, exchange.TrySender(node))
        {
            AddsKey = true,
            Opened = (opened, _, token) => WriteAsync(latest => KnownRepositories.Record(
                latest, opened with { IsShared = known.IsShared, NodeId = known.NodeId }, isNew: false, Now), token),
        };
        try
        {
            var request = new ResticStreamRequest
            {
                Operation = ResticOperation.List, Host = SnapshotNames.ImageHost, StallLimit = StepPlan.ListTimeout,
            };
            var result = await client.RunAsync(pending.Policy.Settings.Repository, request, ct);
            return result with { Error = BackupWorker.Sanitize(result.Error) };
        }
        catch (StorageException e)
        {
            return new ResticResult { Error = e.Message };
        }
    }

    private async Task WriteAsync(Func<StateSnapshot, ImmutableArray<Change>> decide, CancellationToken ct)
    {
        while (decide(context.Store.Current) is { IsEmpty: false } changes
            && !await _loop.TryProposeAsync(context.Proposer, changes, ct))
            await Task.Delay(_loop.Debounce, context.Time, ct);
    }
}
