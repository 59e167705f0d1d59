using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Leader;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

/// <summary>Reconciles the Raft membership with the nodes' desired roles. Runs for one leadership term.</summary>
/// <param name="node">the local Raft node, which is the leader while the loop runs</param>
/// <param name="proposer">valid only during this leadership term</param>
internal sealed partial class ManagerLoop(RaftNode node, StateStore store, IProposer proposer, ILogger logger)
{
    /// <summary>The polling interval: connection changes and learner progress raise no event.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>Still polls: a manager that lost its data rejoins as a learner without a node change.</summary>
    private static readonly Requeue Idle = new(TimeSpan.FromSeconds(2), new TableSet(Table.Nodes).IsAffectedBy);

    /// <summary>A single manager polls rarely, because a second one can join only after a node change.</summary>
    private static readonly Requeue SingleManager = Idle with { After = TimeSpan.FromSeconds(30) };

    private readonly MembershipChanges _changes = new(node);

    private SortedMap<Node>? _syncedNodes;
    private Membership? _syncedMembers;
    private string _waiting = "";

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("managers", store, node.Time, logger) { Debounce = Period }.RunAsync(StepAsync, ct);

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        var view = ManagerView.Of(node.Status, store.Current.Nodes);
        try
        {
            await ApplyAsync(ManagerDecider.Next(view), ct);
            if (!await WriteAddressesAsync(view, ct))
                return Requeue.Retry;
            if (!view.IsConverged())
                return new(Period);
            return view.Membership.Members is [_] ? SingleManager : Idle;
        }
        catch (MembershipException e)
        {
            LogNotDone(e.Message);
            return Requeue.Retry;
        }
    }

    private async Task ApplyAsync(ManagerStep? step, CancellationToken ct)
    {
        var waiting = (step as ManagerStep.Wait)?.Reason ?? "";
        if (waiting.Length > 0 && waiting != _waiting)
            LogWaiting(waiting);
        _waiting = waiting;
        if (step is ManagerStep.Promote promoted)
        {
            await _changes.PromoteAsync(promoted.Member.Id, ct);
            LogPromoted(promoted.Member.Node, promoted.Member.Id);
        }
        else if (step is ManagerStep.Remove removed)
        {
            await _changes.RemoveAsync(removed.Member.Id, force: false, ct);
            LogRemoved(removed.Member.Node, removed.Member.Id, removed.Reason);
        }
        else if (step is ManagerStep.TransferLeadership)
        {
            LogHandsOver();
            await _changes.TransferLeadershipAsync(MemberId.None, ct);
        }
    }

    private async Task<bool> WriteAddressesAsync(ManagerView view, CancellationToken ct)
    {
        if (ReferenceEquals(view.Nodes, _syncedNodes) && ReferenceEquals(view.Membership, _syncedMembers))
            return true;
        var outdated = ManagerAddresses.Outdated(view, node.Time.GetUtcNow());
        if (outdated.IsEmpty)
        {
            (_syncedNodes, _syncedMembers) = (view.Nodes, view.Membership);
            return true;
        }
        return (await proposer.ProposeAsync(Transaction.Of(outdated.Select(Change.Update).ToArray()), ct)).Accepted;
    }

    [LoggerMessage(LogLevel.Information, "Node {Node} is now a voting manager, as member {Member}")]
    private partial void LogPromoted(string node, MemberId member);

    [LoggerMessage(LogLevel.Information, "Node {Node} (member {Member}) was removed from the Raft group: {Why}")]
    private partial void LogRemoved(string node, MemberId member, string why);

    [LoggerMessage(LogLevel.Information, "This manager is being demoted: transferring leadership first")]
    private partial void LogHandsOver();

    [LoggerMessage(LogLevel.Warning, "Managers: {Why}")]
    private partial void LogWaiting(string why);

    [LoggerMessage(LogLevel.Warning, "Managers: a membership change failed, retrying: {Why}")]
    private partial void LogNotDone(string why);
}
