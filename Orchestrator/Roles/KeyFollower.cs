using Microsoft.Extensions.Logging;
using Orchestrator.Consensus;
using Orchestrator.Primitives;
using Orchestrator.Security;
using Orchestrator.Store;

namespace Orchestrator.Roles;

/// <summary>On every manager: applies changes of the cluster's unlock key and CA to this host's disk.</summary>
internal sealed partial class KeyFollower(StateStore store, RaftNode node, DiskSeal seal, ILogger logger)
{
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(5), Jitter: 0);

    /// <summary>The CA whose predecessors are gone from this manager's log.</summary>
    private string? _ca;

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await foreach (var _ in store.WatchAsync(0, ct))
            for (var failures = 1; !await TryFollowAsync(ct); failures++)
                await Task.Delay(Retry.Delay(failures, 0), node.Time, ct);
    }

    private async Task<bool> TryFollowAsync(CancellationToken ct)
    {
        if (store.Current.Cluster is not { } cluster)
            return true;
        _ca ??= cluster.CaCertificate;
        try
        {
            if (!seal.IsAt(cluster.UnlockKey))
            {
                // A manager that replays its log passes through keys that were replaced since.
                await node.ReadBarrierAsync(ct);
                seal.Follow(() => store.Current.Cluster!.UnlockKey);
                LogFollowed(logger, store.Current.Cluster!.Spec.AutoLock ? "on" : "off");
            }
            if (seal.NeedsNewLogKey)
            {
                // The first call may only complete a rotation to a key from before autolock.
                await node.RotateKeyAsync(ct);
                await node.RotateKeyAsync(ct);
                seal.LogKeyReplaced();
                LogSealed(logger);
            }
            if (_ca != cluster.CaCertificate)
            {
                // Deletes the old CA key. The new snapshots also let this manager serve catch-ups without a quorum.
                await node.RotateKeyAsync(ct);
                _ca = cluster.CaCertificate;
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

    [LoggerMessage(LogLevel.Information, "this manager has applied the cluster's unlock key; autolock is {State}")]
    private static partial void LogFollowed(ILogger logger, string state);

    [LoggerMessage(LogLevel.Information, "autolock: no key from before autolock can decrypt the Raft log any more")]
    private static partial void LogSealed(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "cannot apply the cluster's unlock key to this disk, retrying: {Error}")]
    private static partial void LogFailed(ILogger logger, string error);
}
