using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>
/// Makes the directory of a group of one out of what there is. The group has a new incarnation and its member a new id,
/// so that nobody of before can be taken for one of them. Then a <see cref="RaftNode"/> opens it as any other.
/// </summary>
internal static class NewGroup
{
    /// <summary>
    /// Out of a member's whole log, also what the old group has not committed: somebody may have been told that it is.
    /// After a crash at any moment the directory is the old member's or the new one's.
    /// </summary>
    /// <param name="options">of the member; its node does not run. The address is the new member's</param>
    /// <param name="context">its state machine is empty; afterwards it has the new group's state</param>
    /// <param name="command">makes, with all entries applied, one last command: it takes effect together with the new
    /// group; when it throws, nothing was changed</param>
    /// <exception cref="LogException">the directory cannot be used or written, or an entry not be applied</exception>
    public static void OfMember(
        RaftNodeOptions options, RaftContext context, Func<ReadOnlyMemory<byte>> command)
    {
        var storageOptions = NodeOpening.StorageOptions(options, context);
        var opened = RaftStorage.Open(storageOptions, context.Disk, context.Ids.Fill, context.Logger);
        using var storage = opened.Storage;
        var state = StoredState.Replay(opened, context);
        var applied = context.Machine.Apply(storage.LastIndex + 1, command());
        Invariant.Require(applied.Accepted, "the last command was made for this very state");
        storage.Reform(NodeOpening.Founder(options, context), state.CaptureSnapshot());
    }

    /// <summary>Out of a state that a state machine wrote.</summary>
    /// <param name="options">its directory is empty or does not exist</param>
    /// <param name="index">of the last command in the state; the log goes on behind it</param>
    /// <exception cref="LogException">the disk fails, or the directory holds something</exception>
    public static void OfState(
        RaftNodeOptions options, RaftContext context, ulong index, ReadOnlyMemory<byte> state)
    {
        var storageOptions = NodeOpening.StorageOptions(options, context);
        var snapshot = new StoredSnapshot(new LogPosition(index, 1), storageOptions.IfNew.First, state);
        RaftStorage.Create(storageOptions, snapshot, context.Disk, context.Ids.Fill);
    }
}
