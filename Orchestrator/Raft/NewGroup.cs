using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>Creates the directory of a new single-member group from existing data, for a <see cref="RaftNode"/> to
/// open. The incarnation and member ID are new, so members of the old group cannot be mistaken for members of this
/// one.</summary>
public static class NewGroup
{
    /// <summary>Uses a member's whole log, including entries not known to be committed, since clients may have seen
    /// them succeed. Atomic: after a crash, the directory belongs to either the old member or the new one.</summary>
    /// <param name="options">the stopped member's options, with the new member's address</param>
    /// <param name="context">has an empty state machine, which receives the new group's state</param>
    /// <param name="command">builds a final command after all entries are applied. It takes effect together with the
    /// new group; if it throws, nothing is changed</param>
    /// <exception cref="LogException">the directory is unusable, or an entry cannot be applied</exception>
    public static void FromMember(
        RaftNodeOptions options, RaftContext context, Func<ReadOnlyMemory<byte>> command)
    {
        var opened = NodeOpener.OpenStorage(options, context);
        using var storage = opened.Storage;
        var state = StoredState.Replay(opened, context);
        var applied = context.Machine.Apply(storage.LastIndex + 1, command());
        Invariant.Require(applied.Accepted, "the last command was made for this very state");
        storage.ForceNewGroup(NodeOpener.BootstrapMember(options, context), state.CaptureSnapshot());
    }

    /// <param name="options">its directory is empty or does not exist</param>
    /// <param name="index">the index of the last command in the state; the log continues after it</param>
    /// <exception cref="LogException">the disk fails, or the directory is not empty</exception>
    public static void FromState(
        RaftNodeOptions options, RaftContext context, ulong index, ReadOnlyMemory<byte> state)
    {
        var storageOptions = NodeOpener.StorageOptions(options, context);
        var snapshot = new StoredSnapshot(new LogPosition(index, 1), storageOptions.InitialMember.Initial, state);
        RaftStorage.Create(storageOptions, snapshot, context.Disk, context.Ids.Fill);
    }
}
