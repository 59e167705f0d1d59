namespace Orchestrator.Manager.LogArchive;

/// <summary>Applies the cluster's state to this manager's archive: its limits, namespaces and events. It also flushes
/// the archive.</summary>
/// <param name="confirm">waits until the state is current; throws a <see cref="ProposalException"/> otherwise</param>
internal sealed class ArchiveUpkeep(
    ArchiveStore archive, StateStore store, Func<CancellationToken, ValueTask> confirm, TimeProvider time)
{
    private static readonly TimeSpan StartInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private long _nextEvent;

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await RoundAsync(ct);
            await time.WaitForNextAsync(archive.Limits is null ? StartInterval : Interval, ct);
        }
    }

    internal async Task RoundAsync(CancellationToken ct)
    {
        await TryAsync(ExpireAsync, ct);
        if (archive.Limits is not null)
            await TryAsync(ArchiveEventsAsync, ct);
        await TryAsync(archive.FlushAsync, ct);
    }

    private static async Task TryAsync(Func<CancellationToken, Task> step, CancellationToken ct)
    {
        try
        {
            await step(ct);
        }
        catch (Exception e) when (e is IOException or ProposalException)
        {
            // The store logs its failure, and a quorum may return. The next round repeats the step.
        }
    }

    /// <summary>A state that is being replayed has outdated limits, and one that lags may lack a new namespace. Either
    /// would delete lines that must be kept, so the state is confirmed first.</summary>
    private async Task ExpireAsync(CancellationToken ct)
    {
        var before = store.Current;
        var unknown = (await archive.ReadIndexAsync(ct)).Groups.Keys.Select(group => group.Namespace)
            .Where(name => name.Length > 0 && !before.All(StoredKinds.Namespaces).ContainsKey(name)).ToHashSet();
        if (archive.Limits is null || unknown.Count > 0)
            await confirm(ct);
        var state = store.Current;
        if (state.Cluster is null)
            return;
        archive.Limits = ArchiveLimits.Of(state.Cluster.Spec);
        await archive.ExpireAsync(RemovedUntil, ct);

        DateTimeOffset RemovedUntil(ArchiveGroup group) =>
            state.All(StoredKinds.Namespaces).GetValueOrDefault(group.Namespace)?.Meta.CreatedAt
            ?? (unknown.Contains(group.Namespace) ? DateTimeOffset.MaxValue : DateTimeOffset.MinValue);
    }

    private async Task ArchiveEventsAsync(CancellationToken ct)
    {
        if ((await archive.ReadIndexAsync(ct)).SpansOf(ArchivedEvents.Source) is [.., var newest])
            _nextEvent = Math.Max(_nextEvent, newest.End);
        List<ArchiveBlock> blocks = [.. ArchivedEvents.BlocksOf(store.Current.Events, _nextEvent)];
        if (blocks.Count == 0)
            return;
        await archive.AppendAsync(blocks, areCopies: false, ct);
        _nextEvent = blocks[^1].End;
    }
}
