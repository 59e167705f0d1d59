using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>A proposed command and its pending result. Once dequeued, only the node's event loop accesses it.</summary>
/// <param name="fenceTerm">the only term in which it may take effect; 0 for any term</param>
internal sealed class Proposal(ReadOnlyMemory<byte> command, ulong fenceTerm, CancellationToken ct)
{
    private readonly TaskCompletionSource<Applied> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ReadOnlyMemory<byte> Command { get; } = command;

    public ulong FenceTerm { get; } = fenceTerm;

    /// <summary>The caller cancelled, so the command need not be written.</summary>
    public bool IsCancelled => ct.IsCancellationRequested;

    public Task<Applied> Outcome => _done.Task;

    /// <summary>The serial number by which retries are deduplicated; 0 until assigned.</summary>
    public ulong Sequence { get; set; }

    /// <summary>How often the proposal was sent to a leader and not rejected.</summary>
    public int PendingSends { get; set; }

    public bool AwaitsResend { get; set; }

    /// <summary>When the loop dequeued the proposal, in ticks.</summary>
    public long DequeuedAt { get; set; }

    /// <summary>When the proposal was last sent to a leader, in ticks.</summary>
    public long SentAt { get; set; }

    public void Complete(Applied applied) => _done.TrySetResult(applied);

    public void Fail(ProposalException reason) => _done.TrySetException(reason);
}
