using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>Pending read barriers, batched into ReadIndex requests. Used by the node's loop only.</summary>
/// <param name="firstRequestId">the first request ID; random, so that IDs are not reused after a restart</param>
internal sealed class OutstandingReads(RaftNodeOptions options, ulong firstRequestId)
{
    private const int MaxWaiting = 16 * 1024;

    private readonly List<NodeRequest.Read> _new = [];
    private readonly Dictionary<ulong, ReadBatch> _inFlight = [];
    private readonly List<ReadBatch> _confirmed = [];
    private ulong _requestId = firstRequestId;
    private int _waiting;

    public void Add(NodeRequest.Read read, long now)
    {
        if (_waiting >= MaxWaiting)
        {
            read.Fail(new ProposalException(ProposalFailure.Overloaded,
                $"{MaxWaiting} reads are already waiting for the managers: try again in a moment"));
            return;
        }
        read.TakenAt = now;
        _waiting++;
        _new.Add(read);
    }

    public void Request(RaftCore core, long now)
    {
        if (_new.Count == 0 || core.Leader.IsNone)
            return;
        _inFlight.Add(++_requestId, new ReadBatch([.. _new], SentAt: now));
        _new.Clear();
        core.Read(_requestId);
    }

    /// <summary>Handles a ReadIndex result. Rejected reads are retried at the next tick.</summary>
    public void OnReadIndex(ReadReady result)
    {
        if (!_inFlight.Remove(result.RequestId, out var batch))
            return;
        if (result.Index == 0)
            _new.AddRange(batch.Reads);
        else
            _confirmed.Add(batch with { Index = result.Index });
    }

    public void Complete(ulong applied)
    {
        if (_confirmed.Count == 0)
            return;
        foreach (var read in _confirmed.Where(batch => batch.Index <= applied).SelectMany(each => each.Reads))
        {
            _waiting--;
            read.Complete();
        }
        _confirmed.RemoveAll(batch => batch.Index <= applied);
    }

    /// <summary>Retries unanswered requests, and fails the reads that have timed out.</summary>
    public void Tick(long now)
    {
        if (_waiting == 0)
            return;
        foreach (var (requestId, batch) in _inFlight.ToArray())
        {
            if (now - batch.SentAt <= options.MaxElectionTicks)
                continue;
            _inFlight.Remove(requestId);
            _new.AddRange(batch.Reads);
        }
        var reason = $"the managers did not respond within {options.ProposalTimeout.TotalSeconds:0.#} s";
        FailWhere(HasTimedOut, ProposalFailure.Overloaded, reason);
        // These batches stay until their index is applied, but their callers still time out.
        foreach (var read in _confirmed.SelectMany(batch => batch.Reads).Where(HasTimedOut))
            read.Fail(Failed(ProposalFailure.Overloaded, reason));

        bool HasTimedOut(NodeRequest.Read read) => now - read.TakenAt > options.TicksOf(options.ProposalTimeout);
    }

    public void FailAll(ProposalFailure failure, string reason)
    {
        foreach (var batch in _inFlight.Values.Concat(_confirmed))
            _new.AddRange(batch.Reads);
        _inFlight.Clear();
        _confirmed.Clear();
        FailWhere(_ => true, failure, reason);
    }

    private void FailWhere(Func<NodeRequest.Read, bool> predicate, ProposalFailure failure, string reason)
    {
        _waiting -= _new.RemoveAll(read =>
        {
            if (!read.IsCancelled && !predicate(read))
                return false;
            read.Fail(Failed(failure, reason));
            return true;
        });
    }

    private static ProposalException Failed(ProposalFailure failure, string reason) =>
        new(failure, $"the cluster state could not be confirmed: {reason}. Try again.");

    private sealed record ReadBatch(ImmutableArray<NodeRequest.Read> Reads, long SentAt, ulong Index = 0);
}
