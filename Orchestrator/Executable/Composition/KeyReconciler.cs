using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Raft;

namespace Orchestrator.Executable.Composition;

/// <summary>On every manager: applies changes of the cluster's unlock key and CA to this host's disk.</summary>
/// <remarks>Create it before the Raft loop runs, while the store holds only the snapshot.</remarks>
/// <param name="autolock">Swarm's autolock on this host: it encrypts the log key, which encrypts the Raft log</param>
internal sealed partial class KeyReconciler(StateStore store, RaftNode node, DiskEncryption autolock, ILogger logger)
{
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(5), Jitter: 0);

    /// <summary>The trusted CAs in this manager's Raft snapshot.</summary>
    private volatile string[] _storedRoots =
        store.Current.Cluster is { } stored ? [.. CaRotations.RootsOf(stored)] : [];

    /// <summary>Replaces the other keys that were readable before autolock.</summary>
    public Action ReplaceOtherKeys { get; init; } = () => { };

    /// <summary>Whether the snapshot has exactly these CAs. A restart without a quorum loads nothing newer.</summary>
    public bool HasStored(ImmutableArray<string> roots) => roots.SequenceEqual(_storedRoots);

    public async Task RunAsync(CancellationToken ct)
    {
        await foreach (var _ in store.WatchAsync(0, ct))
            for (var failures = 1; !await TryApplyAsync(ct); failures++)
                await Task.Delay(Retry.Delay(failures, 0), node.Time, ct);
    }

    private async Task<bool> TryApplyAsync(CancellationToken ct)
    {
        if (store.Current.Cluster is not { } cluster)
            return true;
        try
        {
            if (!autolock.HasApplied(cluster.UnlockKey))
            {
                // Log replay passes through outdated unlock keys, so wait until the store is up to date.
                await node.ReadBarrierAsync(ct);
                autolock.ApplyKey(() => store.Current.Cluster!.UnlockKey);
                LogApplied(logger, store.Current.Cluster!.Spec.AutoLock ? "on" : "off");
            }
            if (autolock.NeedsNewLogKey)
            {
                await ReplaceLogKeyAsync(ct);
                ReplaceOtherKeys();
                autolock.RecordNewLogKey();
                LogOldKeysRetired(logger);
            }
            var roots = CaRotations.RootsOf(cluster);
            if (!HasStored(roots))
            {
                // After a CA rotation, replacing the log key forces a snapshot without the old CA's private key.
                // With that snapshot, this manager can update nodes that missed the rotation, even without a quorum.
                var wasCaEverRotated = !cluster.CrossSignatures.IsEmpty;
                if (wasCaEverRotated)
                    await ReplaceLogKeyAsync(ct);
                _storedRoots = [.. roots];
            }
            return true;
        }
        catch (ProposalException)
        {
            return false; // no leader yet
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogFailed(logger, e.Message);
            return false;
        }
    }

    private async Task ReplaceLogKeyAsync(CancellationToken ct)
    {
        // If a rotation is already in progress, the first call only completes it and creates no new key.
        await node.RotateKeyAsync(ct);
        await node.RotateKeyAsync(ct);
    }

    [LoggerMessage(LogLevel.Information, "this manager has applied the cluster's unlock key; autolock is {State}")]
    private static partial void LogApplied(ILogger logger, string state);

    [LoggerMessage(LogLevel.Information, "autolock: no key from before autolock can decrypt the Raft log any more")]
    private static partial void LogOldKeysRetired(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "cannot apply the cluster's unlock key to this disk, retrying: {Error}")]
    private static partial void LogFailed(ILogger logger, string error);
}
