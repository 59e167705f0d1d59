using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Sessions;

/// <summary>Removes the cluster's records of Docker volumes that a user has deleted on a node.</summary>
internal sealed class DeletedVolumeRecords(StateStore store, IProposer proposer, TimeProvider time, IdSource ids)
{
    /// <returns>false if the node has not confirmed the deletion in time</returns>
    public async Task<bool> RemoveAsync(NodeId node, DeletedVolumesReport report, CancellationToken ct)
    {
        var (records, isRequested) = (report.Records.ToHashSet(), false);
        using var deadline = new Deadline(DeletedVolumesReport.ConfirmationTimeout, time, ct);
        try
        {
            await foreach (var change in store.WatchAsync(0, deadline.Token))
            {
                if (!DeletedVolumes.Remaining(change.Snapshot, node, records).Any())
                    return true;
                if (!isRequested) // a write conflict is followed by a new state
                    isRequested = await TryRequestAsync(change.Snapshot, node, records, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The caller reports the timeout.
        }
        return false;
    }

    private async Task<bool> TryRequestAsync(
        StateSnapshot state, NodeId node, IReadOnlySet<string> records, CancellationToken ct)
    {
        ImmutableArray<Change> changes =
            [.. DeletedVolumes.RequestRemoval(state, node, records, ids.Next(), time.GetUtcNow())];
        return changes.IsEmpty || (await proposer.ProposeAsync(new Transaction { Changes = changes }, ct)).Accepted;
    }
}
