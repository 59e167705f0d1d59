using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>Reads a stopped member's state as if its whole log were committed.</summary>
public static class StoredState
{
    /// <summary>For inspection only: the result must not be presented as committed state.</summary>
    /// <param name="options">the member's options; its directory must contain member state</param>
    /// <param name="context">has an empty state machine, which receives the state</param>
    /// <exception cref="LogException">the directory is unusable, or an entry cannot be applied</exception>
    public static void Read(RaftNodeOptions options, RaftContext context)
    {
        var opened = NodeOpener.OpenStorage(options, context);
        using var storage = opened.Storage;
        Replay(opened, context);
    }

    internal static ReplicatedState Replay(OpenedStorage opened, RaftContext context)
    {
        var state = new ReplicatedState(context.Machine);
        if (opened.Snapshot is { } snapshot)
            state.ReadSnapshot(snapshot.Position.Index, snapshot.State)();
        foreach (var entry in opened.State.Entries.Where(entry => entry.Index > opened.State.Snapshot.Index))
            state.Apply(entry);
        return state;
    }
}
