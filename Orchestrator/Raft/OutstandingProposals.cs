using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>This member's pending proposals. Each is resent to the current leader until it is applied; client sessions
/// deduplicate the copies. Used by the node's loop only. Times are in ticks.</summary>
/// <remarks><see cref="Proposal.PendingSends"/> counts the copies that were sent and not rejected. While there is one,
/// the proposal may still commit: a resend is marked as a retry, and a failure reports an unknown outcome.</remarks>
/// <param name="client">the client ID, which is new at each start of the node</param>
/// <param name="startIndex">the applied index at that start</param>
internal sealed class OutstandingProposals(RaftNodeOptions options, UInt128 client, ulong startIndex)
{
    private readonly SortedDictionary<ulong, Proposal> _all = [];
    private readonly List<Proposal> _requeued = [];
    private ulong _next = 1;
    private long _bytes;

    public bool IsEmpty => _all.Count == 0;

    /// <summary>The span of sequences is limited too: a session remembers only that many results.</summary>
    public bool HasCapacity => _all.Count == 0 || (_all.Count < options.MaxOutstanding
        && _bytes < options.MaxOutstandingBytes && _next - Lowest < ClientSessions.MaxResultsPerClient);

    /// <summary>The lowest outstanding sequence, or the next one if none is outstanding.</summary>
    private ulong Lowest { get; set; } = 1;

    public void Add(Proposal proposal, RaftCore core, long now)
    {
        proposal.Sequence = _next++;
        proposal.DequeuedAt = now;
        _all.Add(proposal.Sequence, proposal);
        _bytes += proposal.Command.Length;
        Send(proposal, core, now);
    }

    public void SendRequeued(RaftCore core, long now)
    {
        if (_requeued.Count == 0 || core.Leader.IsNone)
            return;
        var toResend = _requeued.ToArray();
        _requeued.Clear();
        foreach (var proposal in toResend.Where(proposal => _all.ContainsKey(proposal.Sequence)))
            Send(proposal, core, now);
    }

    /// <summary>Requeues all proposals, because the old leader may have lost them.</summary>
    public void RequeueAll()
    {
        foreach (var proposal in _all.Values)
            Requeue(proposal);
    }

    /// <summary>Fails timed-out proposals, and requeues unconfirmed forwarded ones.</summary>
    /// <param name="isLeader">this member is the leader, so its proposals are already in its own log</param>
    public void Tick(long now, bool isLeader)
    {
        if (IsEmpty)
            return;
        foreach (var proposal in _all.Values.ToArray())
        {
            if (proposal.IsCancelled)
                Remove(proposal.Sequence);
            else if (now - proposal.DequeuedAt > options.TicksOf(options.ProposalTimeout))
                Fail(proposal.Sequence, ProposalFailure.Overloaded, "the managers did not confirm it within "
                    + $"{options.ProposalTimeout.TotalSeconds:0.#} s");
            else if (!isLeader && now - proposal.SentAt > options.MaxElectionTicks)
                Requeue(proposal);
        }
    }

    public void Complete(AppliedCommand command)
    {
        if (command.Client != client || Remove(command.Sequence) is not { } proposal)
            return;
        if (command.Result is { } result)
            proposal.Complete(result);
        else
            proposal.Fail(ExceptionFor(ProposalFailure.Overloaded, "the proposal was retried too late", proposal));
    }

    public void Reject(ulong sequence, ProposeResult reason)
    {
        if (!_all.TryGetValue(sequence, out var proposal))
            return;
        proposal.PendingSends = Math.Max(0, proposal.PendingSends - 1);
        OnRejected(proposal, reason);
    }

    public void FailAll(ProposalFailure failure, string reason)
    {
        foreach (var sequence in _all.Keys.ToArray())
            Fail(sequence, failure, reason);
    }

    private void Send(Proposal proposal, RaftCore core, long now)
    {
        var envelope = new CommandEnvelope
        {
            Client = client,
            StartIndex = startIndex,
            Sequence = proposal.Sequence,
            LowestOutstanding = Lowest,
            IsRetry = proposal.PendingSends > 0,
            FenceTerm = proposal.FenceTerm,
            Command = proposal.Command,
        };
        (proposal.SentAt, proposal.AwaitsResend) = (now, false);
        var result = core.Forward(envelope.Encode(), proposal.Sequence);
        if (result == ProposeResult.Accepted)
            proposal.PendingSends++;
        else
            OnRejected(proposal, result);
    }

    private void OnRejected(Proposal proposal, ProposeResult reason)
    {
        if (reason == ProposeResult.TooLarge)
            Fail(proposal.Sequence, ProposalFailure.TooLarge, "the change exceeds the leader's size limit");
        else if (reason == ProposeResult.Overloaded && proposal.PendingSends == 0)
            Fail(proposal.Sequence, ProposalFailure.Overloaded, "too many changes are waiting for a quorum");
        else
            Requeue(proposal);
    }

    private void Requeue(Proposal proposal)
    {
        if (proposal.AwaitsResend)
            return;
        proposal.AwaitsResend = true;
        _requeued.Add(proposal);
    }

    private void Fail(ulong sequence, ProposalFailure failure, string reason)
    {
        if (Remove(sequence) is { } proposal)
            proposal.Fail(ExceptionFor(failure, reason, proposal));
    }

    private Proposal? Remove(ulong sequence)
    {
        if (!_all.Remove(sequence, out var proposal))
            return null;
        _bytes -= proposal.Command.Length;
        while (Lowest < _next && !_all.ContainsKey(Lowest))
            Lowest++;
        return proposal;
    }

    private static ProposalException ExceptionFor(ProposalFailure failure, string reason, Proposal proposal) => new(
        failure,
        proposal.PendingSends == 0
            ? $"the change was not made: {reason}. Try again."
            : $"it is not known whether the change was made: {reason}. Check the current state before you try again.");
}
