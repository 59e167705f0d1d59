using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Stages the writes of a deployment: runs them on a private copy of the cluster state, and records their
/// order and their errors. A write is identified by its index.</summary>
internal sealed class StagedWrites(DryRunCluster dryRun, IReadOnlyList<DeploymentWrite> writes)
{
    private readonly SortedDictionary<int, ApiException> _rejections = [];
    private readonly List<int> _order = [];

    public IReadOnlyList<int> Order => _order;

    /// <summary>The error of each write whose last attempt has failed. A rollback keeps these.</summary>
    public IReadOnlyDictionary<int, ApiException> Rejections => _rejections;

    /// <summary>Rejects a staged write because of the result of all writes.</summary>
    public void Reject(int index, ApiException rejection) => _rejections[index] = rejection;

    public Savepoint Save() => new(dryRun.Checkpoint(), _order.Count);

    /// <returns>the writes that were staged after the savepoint and are undone now, in their order</returns>
    public List<int> RollBackTo(Savepoint savepoint)
    {
        var undone = _order[savepoint.Count..];
        _order.RemoveRange(savepoint.Count, undone.Count);
        savepoint.RestoreState();
        return undone;
    }

    /// <summary>Retries while there is progress: a later write may release a port, a domain or quota.</summary>
    /// <returns>the blocked writes: those that are still rejected, or must run after a rejected write</returns>
    public async Task<List<int>> StageAllAsync(List<int> pending, CancellationToken ct)
    {
        while (true)
        {
            var blocked = new SortedSet<int>();
            foreach (var index in pending)
                if (writes[index].After.Any(blocked.Contains) || !await TryStageAsync(index, ct))
                    blocked.Add(index);
            if (blocked.Count == pending.Count)
                return pending;
            pending = [.. blocked];
        }
    }

    /// <summary>A rejected write that tolerates errors does not block the others. It changes no state, but is listed in
    /// both <see cref="Order"/> and <see cref="Rejections"/>, so that its error can be reported.</summary>
    /// <exception cref="ApiException">an admission plugin is unavailable</exception>
    public async Task<bool> TryStageAsync(int index, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        // An admission plugin reviews only the spec, which no other write changes, so its rejection is final.
        if (_rejections.GetValueOrDefault(index)?.Code == ErrorCodes.AdmissionRefused)
            return false;
        var before = Save();
        try
        {
            await writes[index].RunAsync(dryRun.Manager, ct);
            _rejections.Remove(index);
        }
        catch (Exception e) when (e is not OperationCanceledException
            && RequestMiddleware.ToApiError(e) is { Code: not ErrorCodes.AdmissionUnavailable } rejection)
        {
            RollBackTo(before); // a write may consist of several transactions
            _rejections[index] = rejection;
            if (writes[index].Tolerates is null)
                return false;
        }
        _order.Add(index);
        return true;
    }

    /// <param name="Count">the number of writes that were staged at that point</param>
    internal sealed record Savepoint(Action RestoreState, int Count);
}
