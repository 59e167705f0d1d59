using System.Collections.Concurrent;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions;

/// <summary>Rejects a second host with the identity of a connected node, such as a VM started from a snapshot. The
/// heartbeats of the existing session identify a clone: they stop if the node has merely changed its address.</summary>
internal sealed class CloneGuard(SessionsContext context)
{
    /// <summary>A clone that has not connected for this long is gone. Agents retry at least every 12 s.</summary>
    private static readonly TimeSpan Expiry = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<(NodeId Node, string Address), Attempts> _rejected = new();
    private readonly DateTimeOffset _startedAt = context.Sessions.Now;

    /// <summary>Rejects the request while the node has a live session from another address. Also stores the clone's
    /// address, to keep rejecting it while the original restarts or reconnects.</summary>
    /// <param name="address">the source address of the request</param>
    /// <exception cref="RejectedException">another host is connected as that node</exception>
    public async Task RequireOriginalAsync(NodeId node, string address, CancellationToken ct)
    {
        var isRecorded = address.Length > 0 && context.State.Node(node)?.CloneAddress == address;
        var hasOtherSession = context.Sessions.Find(node) is { Closed.IsCompleted: false } session
            && session.Address != address && !context.IsOverdue(node);
        if (!isRecorded && !hasOtherSession)
            return;
        var now = context.Sessions.Now;
        var attempts = _rejected.AddOrUpdate(
            (node, address), new Attempts(now, now), (_, old) => old with { Last = now });
        // Only a later heartbeat proves that the original is alive: one may have been in flight at the first attempt.
        var isOriginalAlive = context.Sessions.LastSeen.GetValueOrDefault(node.Value).At
            > attempts.First + (context.State.HeartbeatTimeouts.Heartbeat / 2);
        if (!isRecorded && isOriginalAlive)
            await context.Nodes.ChangeAsync(
                node, row => row.CloneAddress.Length == 0 ? row with { CloneAddress = address } : null, ct);
        throw new RejectedException(StatusCodes.Status409Conflict, hasOtherSession
            ? $"another host is connected as node {node}, so this host is probably a clone"
            : $"this host was refused as a clone of node {node}, which is not connected now. If the original is off "
                + "for good, stop this daemon for one minute, and start it again");
    }

    public async Task ClearExpiredAsync(CancellationToken ct)
    {
        var oldest = context.Sessions.Now - Expiry;
        foreach (var expired in _rejected.Where(pair => pair.Value.Last < oldest))
            _rejected.TryRemove(expired);
        if (_startedAt > oldest)
            return; // too early to tell: stored clones may not have tried this leader yet
        try
        {
            foreach (var node in context.State.Nodes.Values.Where(IsExpired))
                await context.Nodes.ChangeAsync(
                    node.Id, row => IsExpired(row) ? row with { CloneAddress = "" } : null, ct);
        }
        catch (ProposalException)
        {
            // The next call retries.
        }

        bool IsExpired(Node node) =>
            node.CloneAddress.Length > 0 && !_rejected.ContainsKey((node.Id, node.CloneAddress));
    }

    private sealed record Attempts(DateTimeOffset First, DateTimeOffset Last);
}
