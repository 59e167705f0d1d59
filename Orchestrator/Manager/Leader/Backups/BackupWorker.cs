using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Leader.Backups;

/// <param name="Self">the leader's node</param>
internal sealed record BackupContext(
    StateStore Store, IProposer Proposer, INodeStreams Streams, TimeProvider Time, IdSource Ids, NodeId Self);

/// <summary>Executes one phase of a <see cref="BackupRun"/> with restic, and stores its progress and result.</summary>
internal sealed class BackupWorker(BackupContext context, string id, BackupPhase phase)
{
    /// <summary>All retry delays together must exceed <see cref="ResticStreamRequest.HeartbeatTimeout"/>.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxLockDelay = TimeSpan.FromMinutes(2);

    /// <summary>restic treats a repository lock from another host as stale after 30 minutes.</summary>
    private static readonly TimeSpan LockTimeout = TimeSpan.FromMinutes(35);

    /// <summary>Used while tasks are stopped, and for pruning, which the next backup repeats anyway.</summary>
    private static readonly TimeSpan ShortLockTimeout = TimeSpan.FromSeconds(30);

    private volatile ResticReport? _progress;
    private IReadOnlyList<VolumeSnapshots> _listings = [];

    /// <summary>Makes one attempt. <see cref="BackupLoop"/> retries if the run is still in this phase.</summary>
    /// <exception cref="ProposalException">a write may have been lost</exception>
    public async Task RunAsync(CancellationToken ct)
    {
        if (FindPendingRun(context.Store.Current) is not { } run)
            return;
        if (!BackupPlanner.MayAttempt(run))
        {
            var error = run.Waiting.Length > 0 ? run.Waiting : "the run was interrupted by a change of leader";
            await FinishAsync(new ResticResult { Error = error }, ct);
            return;
        }
        await UpdateAsync(latest => latest with { Attempts = latest.Attempts + 1, Waiting = "" }, ct);
        try
        {
            await FinishAsync(await RetryWhileLockedAsync(run, ct), ct);
        }
        catch (StorageException e)
        {
            await FinishAsync(new ResticResult { Error = Sanitize(e.Message) }, ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException)
        {
            await UpdateAsync(latest => latest with { Waiting = WithNodeName(run, e.Message) }, ct);
            await Task.Delay(RetryDelay, context.Time, ct);
        }
    }

    /// <summary>Truncates untrusted text from a task or server, and makes it safe to print on a terminal.</summary>
    public static string Sanitize(string text) =>
        SanitizedText.ReplaceControls(text, ' ', maxLength: 1000);

    private string WithNodeName(BackupRun run, string message) =>
        context.Store.Current.Node(run.NodeId ?? context.Self) is { } node
            ? Sanitize($"node {node.Description.Hostname}: {message}")
            : "the node was removed";

    private async Task<ResticResult> RetryWhileLockedAsync(BackupRun run, CancellationToken ct)
    {
        var limit = phase == BackupPhase.Pruning || run.StoppedAt is not null ? ShortLockTimeout : LockTimeout;
        var start = context.Time.GetTimestamp();
        for (var delay = TimeSpan.FromSeconds(1); ; delay = TimeSpans.Min(delay * 2, MaxLockDelay))
        {
            var result = await ExecuteAsync(run, ct);
            if (!result.IsLocked || context.Time.GetElapsedTime(start) + delay > limit)
                return result.Error.Length > 0 ? result with { Error = WithNodeName(run, result.Error) } : result;
            await UpdateAsync(latest => latest with { Waiting = "the repository is locked" }, ct);
            await Task.Delay(delay, context.Time, ct);
        }
    }

    private async Task<ResticResult> ExecuteAsync(BackupRun run, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var step = new BackupStep(
            context, context.Store.Current, run, report => _progress = report, StoreMessagesAsync)
        {
            Opened = RecordRepositoryAsync,
        };
        _listings = step.Listings;
        var work = step.RunAsync(lifetime.Token);
        try
        {
            while (await Task.WhenAny(work, Task.Delay(ProgressInterval, context.Time, CancellationToken.None)) != work)
                if (_progress is { BytesDone: > 0 } report)
                    await UpdateAsync(latest => latest with
                    {
                        BytesDone = report.BytesDone, BytesTotal = report.BytesTotal, Waiting = "",
                    }, ct);
            return await work;
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(work);
        }
    }

    private BackupRun? FindPendingRun(StateSnapshot state)
    {
        var run = state.All(StoredKinds.BackupRuns).GetValueOrDefault(id);
        return run is not null && run.Phase == phase && BackupPlanner.NeedsWorker(run) ? run : null;
    }

    private Task FinishAsync(ResticResult result, CancellationToken ct) => WriteAsync(
        (state, run) => new RunTransitions(state, run, context.Time.GetUtcNow()).AfterStep(result, _listings), ct);

    private async Task StoreMessagesAsync(ResticResult messages, CancellationToken ct)
    {
        await WriteAsync(
            (state, run) => new RunTransitions(state, run, context.Time.GetUtcNow()).BeforeCall(messages), ct);
        if (FindPendingRun(context.Store.Current) is null) // nothing may have been stored, so nothing may be loaded
            throw StorageException.Conflict("the restore was cancelled");
    }

    private Task RecordRepositoryAsync(KnownRepository opened, bool isNew, CancellationToken ct)
    {
        var now = context.Time.GetUtcNow();
        return WriteAsync((state, run) => KnownRepositories.Record(state, opened, isNew, now)
            .AddRange(KnownRepositories.RecordForPolicy(state, run, opened, now)), ct);
    }

    private Task UpdateAsync(Func<BackupRun, BackupRun> change, CancellationToken ct) => WriteAsync((_, run) =>
    {
        var next = change(run);
        return next == run ? [] : [Change.Update(next)];
    }, ct);

    private async Task WriteAsync(Func<StateSnapshot, BackupRun, ImmutableArray<Change>> decide, CancellationToken ct)
    {
        while (true)
        {
            var state = context.Store.Current;
            if (FindPendingRun(state) is not { } run || decide(state, run) is not { IsEmpty: false } changes)
                return;
            var transaction = Transaction.Of(changes.AsSpan()) with { At = context.Time.GetUtcNow() };
            if ((await context.Proposer.ProposeAsync(transaction, ct)).Accepted)
                return;
            await Task.Delay(TimeSpan.FromMilliseconds(50), context.Time, ct);
        }
    }
}
