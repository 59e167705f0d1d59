using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>Applies committed entries to the state machine, completes their proposals, and takes snapshots.</summary>
/// <remarks>Not thread-safe: only the Raft node's event loop calls it.</remarks>
internal sealed class LogApplier(
    NodeLoopContext context, LeadershipTracker leadership, OutstandingProposals proposals,
    OutstandingChanges membershipChanges)
{
    private readonly SnapshotTaker _snapshots = new(context.Options, context.Disk, context.Core);
    private AppliedState _applied = context.Start;

    public ulong Index => _applied.Position.Index;

    /// <returns>the payload bytes of the applied entries</returns>
    /// <exception cref="LogException">an entry cannot be applied: end the process</exception>
    public long Apply(Ready ready)
    {
        if (ready.WantsSnapshot)
            _snapshots.Request();
        if (ready.Committed.IsEmpty)
            return 0;
        context.State.InBatch(() =>
        {
            foreach (var entry in ready.Committed)
                Apply(entry);
        });
        lock (context.Shared.Lock)
            context.Core.Applied(Index);
        TakeSnapshotIfDue();
        return ready.Committed.Sum(entry => (long)entry.Payload.Length);
    }

    public void TakeSnapshotIfDue() => _snapshots.TakeIfDue(_applied, context.State);

    /// <summary>Restores the state from a leader's snapshot that has replaced the log.</summary>
    public void Install(InstalledSnapshot snapshot)
    {
        snapshot.Restore();
        _applied = snapshot.Applied;
        context.SetApplied(Index);
        _snapshots.Reset();
        membershipChanges.Complete(_applied.Position);
        proposals.RequeueAll(); // commands inside the snapshot are never applied here, so they are proposed again
    }

    private void Apply(LogEntry entry)
    {
        var command = context.State.Apply(entry);
        _applied = entry.Kind == EntryKind.Membership
            ? new AppliedState(entry.Position, MembershipCodec.Decode(entry.Payload.Span))
            : _applied with { Position = entry.Position };
        context.SetApplied(Index);
        _snapshots.OnApplied(entry);
        leadership.Begin(entry, context.Core); // acts only on the no-op entry of this leader's term
        membershipChanges.Complete(entry.Position);
        if (command is { } done)
            proposals.Complete(done);
    }
}
