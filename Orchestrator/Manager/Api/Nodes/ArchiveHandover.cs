namespace Orchestrator.Manager.Api.Nodes;

/// <summary>A demoted manager deletes its log archive. A script may demote it right after adding its successor, so the
/// demotion waits for a copy that this manager is making or serving.</summary>
internal static class ArchiveHandover
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    /// <exception cref="ApiException">the copy is under way, and needs longer</exception>
    public static async Task WaitAsync(ManagerContext manager, Node demoted, bool isSelf, CancellationToken ct)
    {
        var state = manager.State;
        if (manager.Archive is not { } archive || !demoted.IsReady
            || state.Nodes.Values.Count(node => node is { Spec.Role: NodeRole.Manager, IsReady: true }) < 2)
            return;
        var start = manager.Time.GetTimestamp();
        while (IsPending() && manager.Time.GetElapsedTime(start) < MaxWait)
            await Task.Delay(Poll, manager.Time, ct);
        // A copy that cannot even begin, as on a full disk, must not prevent the demotion.
        if (IsPending() && archive.IsTransferring)
            throw ApiException.Conflict($"the log archive of {demoted.Description.Hostname} is still being copied to a "
                + "new manager: try again in a minute, or use swarmnet node demote --force and lose the rest");

        bool IsPending() => isSelf ? archive.IsOnlyCopy : !archive.IsCopied;
    }
}
